package io.remit.tests;

import static io.remit.tests.Types.ISSUE_READ;
import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import access.v1.AccessServiceGrpc;
import access.v1.AccessServiceOuterClass.BatchCheckRequest;
import access.v1.AccessServiceOuterClass.BatchCheckResponse;
import access.v1.AccessServiceOuterClass.Expression;
import access.v1.AccessServiceOuterClass.GetListFilterRequest;
import access.v1.AccessServiceOuterClass.GetListFilterResponse;
import access.v1.AccessServiceOuterClass.Operator;
import com.google.common.net.InetAddresses;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import io.remit.client.Authorizer;
import io.remit.client.Check;
import io.remit.client.Remit;
import io.remit.client.Subject;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The header that exempts a read from a mapping's lag bound. */
class FreshMappingTest {
  private static final Metadata.Key<String> HEADER = Metadata.Key.of("remit-fresh-mapping", Metadata.ASCII_STRING_MARSHALLER);
  private static final String TOKEN = "AQEAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAVZtHbD";
  private static final String RESULT = """
      {"token": "%s", "pending": false, "revoking": false, "recent": false, "scope": "/", "horizon": "{\\"mapping\\": \\"billing\\"}"}"""
      .formatted(TOKEN);
  private static final Subject ANNA = Subject.of("anna");
  private static final List<Check> CHECKS = List.of(Check.of("read", "/a"));

  private final List<String> sent = new CopyOnWriteArrayList<>();
  private Server server;
  private Remit remit;

  private final class Mock extends AccessServiceGrpc.AccessServiceImplBase implements ServerInterceptor {
    @Override
    public <Q, A> ServerCall.Listener<Q> interceptCall(ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
      sent.add(String.join("+", requireNonNullElse(headers.getAll(HEADER), List.of("none"))));
      return next.startCall(call, headers);
    }

    @Override
    public void batchCheck(BatchCheckRequest request, StreamObserver<BatchCheckResponse> response) {
      var message = BatchCheckResponse.newBuilder().setToken(TOKEN);
      request.getChecksList().forEach(check -> message.addResultsBuilder().setAllowed(true));
      response.onNext(message.build());
      response.onCompleted();
    }

    @Override
    public void getListFilter(GetListFilterRequest request, StreamObserver<GetListFilterResponse> response) {
      response.onNext(GetListFilterResponse.newBuilder().setFilter(Expression.newBuilder().setOperator(Operator.ALWAYS)).build());
      response.onCompleted();
    }
  }

  @BeforeEach
  void start() throws IOException {
    var address = new InetSocketAddress(InetAddresses.forString("127.0.0.1"), 0);
    var mock = new Mock();
    server = NettyServerBuilder.forAddress(address).addService(mock).intercept(mock).build().start();
    remit = Remit.builder().addresses(List.of("127.0.0.1:" + server.getPort())).key("secret").timeout(Duration.ofMinutes(1)).build();
  }

  @AfterEach
  void stop() throws InterruptedException {
    remit.close();
    server.shutdownNow().awaitTermination();
  }

  @Test
  void aViewPassesItOnToOtherViewsAndStubs() {
    Remit view = remit.withFreshMapping("billing,.");
    view.atLeast(TOKEN).consistent().withTimeout(Duration.ofMinutes(2)).checkMany(ANNA, CHECKS);
    var unused = AccessServiceGrpc.newBlockingStub(view.channel()).batchCheck(BatchCheckRequest.getDefaultInstance());
    assertThat(sent).containsOnly("billing,.");
    sent.clear();
    remit.checkMany(ANNA, CHECKS);
    view.withFreshMapping("").checkMany(ANNA, CHECKS);
    assertThat(sent).containsOnly("none");
  }

  /** Like an older node, the mock ignores the index. */
  @Test
  void aSearchSendsItAndFailsWithoutASearchFilter() {
    Authorizer authorizer = remit.authorizer(ANNA, query -> RESULT).build();
    var listing = ISSUE_READ.below("/ws/1");
    assertThat(Support.reasonOf(() -> authorizer.searchFilter(listing, Support.QDRANT))).isEqualTo("UNIMPLEMENTED");
    var search = Support.searchFor(Support.issue(1, 1));
    assertThat(Support.reasonOf(() -> authorizer.listPage(listing, search, 1, 0))).isEqualTo("UNIMPLEMENTED");
    assertThat(sent).containsExactly("billing", "billing");
  }

  @Test
  void rejectsAnInvalidValue() {
    for (String value : List.of("Billing", "a,", "a\n", "a".repeat(64))) {
      assertThatThrownBy(() -> remit.withFreshMapping(value)).hasMessageContaining("invalid fresh mapping");
    }
  }

  @Test
  void onlyAnAuthorizerThatHasAskedItsDatabaseSendsIt() {
    Remit view = remit.withFreshMapping("other");
    Authorizer authorizer = view.authorizer(ANNA, query -> RESULT).build();
    authorizer.checkMany(CHECKS);
    authorizer.listFilter(ISSUE_READ.below("/ws/1"));
    assertThat(sent).containsOnly("billing");
    sent.clear();
    Authorizer without = view.authorizerWithoutFreshness(ANNA).build();
    without.checkMany(CHECKS);
    assertThat(without.freshMapping("/")).isEmpty();
    assertThat(sent).containsOnly("none");
  }
}
