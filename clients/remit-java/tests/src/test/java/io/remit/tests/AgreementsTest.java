package io.remit.tests;

import static io.remit.tests.Support.POLICY;
import static io.remit.tests.Support.issue;
import static io.remit.tests.Types.ISSUE;
import static io.remit.tests.Types.ISSUE_READ;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.remit.client.Authorizer;
import io.remit.client.Remit;
import io.remit.client.RemitBuilder;
import io.remit.client.Subject;
import io.remit.junit.RemitNode;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import usage.v1.UsageServiceGrpc;
import usage.v1.UsageServiceOuterClass.GetMismatchesRequest;

class AgreementsTest {
  private static final List<Support.PlainIssue> PAGE = List.of(issue(1, 1), issue(1, 2), issue(1, 3));

  @Test
  void comparisonsAfterAPrefetchAreCounted() {
    try (RemitNode node = RemitNode.start(POLICY, "")) {
      RemitBuilder builder = Remit.builder().shadow(true);
      node.customize(builder);
      try (Remit remit = builder.build()) {
        remit.heldPermissions(Subject.EVERYONE, ISSUE.resource(PAGE.get(0))); // connecting can outlast shadow mode's timeout
        comparePage(remit);
        await().atMost(Duration.ofMinutes(1)).until(() -> compared(node) == PAGE.size());
        comparePage(remit);
      }
      assertThat(compared(node)).as("after closing").isEqualTo(2L * PAGE.size());
    }
  }

  private static void comparePage(Remit remit) {
    Authorizer authorizer = remit.authorizerWithoutFreshness(Subject.of("user:1")).build();
    authorizer.prefetch(ISSUE, PAGE);
    for (var row : PAGE) {
      assertThat(authorizer.check(ISSUE_READ.on(row).expecting(false))).isFalse();
    }
  }

  private static long compared(RemitNode node) {
    var request = GetMismatchesRequest.newBuilder().setProjectName("production").build();
    return UsageServiceGrpc.newBlockingStub(node.client().channel()).getMismatches(request).getCompared();
  }
}
