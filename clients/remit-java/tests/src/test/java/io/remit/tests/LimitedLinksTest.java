package io.remit.tests;

import static io.remit.tests.Support.reasonOf;
import static org.assertj.core.api.Assertions.assertThat;

import changes.v1.ChangesServiceOuterClass.Change;
import io.remit.client.Changes;
import io.remit.client.Check;
import io.remit.client.LinkLimits;
import io.remit.client.Remit;
import io.remit.client.Subject;
import io.remit.junit.RemitTest;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import permio.permissions.v1.Permissions.CreateRoleRequest;
import permio.permissions.v1.Permissions.Link;

/** What the shared cases cannot show about limited links. */
@RemitTest(policy = Support.POLICY)
class LimitedLinksTest {
  private final Remit remit;

  LimitedLinksTest(Remit remit) {
    this.remit = remit.withTimeout(Duration.ofMinutes(1));
  }

  @Test
  void aMissingNameIsNotALinkWithoutLimits() {
    for (String name : Arrays.asList(null, "", " ")) {
      assertThat(reasonOf(() -> LinkLimits.holdersOf(name))).isEqualTo("INVALID_LINK");
      assertThat(reasonOf(() -> LinkLimits.upTo(name))).isEqualTo("INVALID_LINK");
      assertThat(reasonOf(() -> LinkLimits.holdersOf("page.pass").andUpTo(name))).isEqualTo("INVALID_LINK");
    }
  }

  @Test
  void aPermanentLinkWithoutLimitsNeedsNoNewerNode() {
    assertThat(Changes.link("/a", "/b", LinkLimits.NONE)).isEqualTo(Changes.link("/a", "/b"));
    Change deletion = Changes.deleteLink("/a", "/b", LinkLimits.NONE);
    assertThat(deletion.getUnlinkResource().getKeepLimited()).isTrue();
    assertThat(Changes.until(Instant.EPOCH, deletion).hasDeleteLink()).isTrue();
  }

  @Test
  void aLinkFromAnExplanationCanBeDeleted() {
    String issue = "/ws/73/issue/1";
    String team = "/ws/73/team/a";
    Subject anna = Subject.of("user:73");
    LinkLimits limits = LinkLimits.upTo("guest");
    var guest = CreateRoleRequest.newBuilder().setName("guest").addPermissions("issue.read");
    remit.transaction()
        .add(Change.newBuilder().setCreateRole(guest).build())
        .add(Changes.grantPermission("user:73", "issue.read", team), Changes.grantPermission("user:73", "issue.edit", team))
        .add(Changes.link(issue, team, limits))
        .commit();
    assertThat(remit.check(anna, Check.of("issue.edit", issue))).isFalse();

    Link link = remit.explain(anna, Check.of("issue.read", issue)).getSources(0).getLinks(0);
    assertThat(LinkLimits.of(link)).isEqualTo(limits);
    remit.transaction().add(Changes.deleteLink(link.getResourceUri(), link.getParentUri(), LinkLimits.of(link))).commit();
    assertThat(remit.check(anna, Check.of("issue.read", issue))).isFalse();
  }
}
