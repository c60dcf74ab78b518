package io.remit.tests;

import static io.remit.tests.Support.reasonOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import access.v1.AccessServiceGrpc;
import access.v1.AccessServiceOuterClass.Answer;
import access.v1.AccessServiceOuterClass.BatchCheckRequest;
import access.v1.AccessServiceOuterClass.BatchCheckResponse;
import com.google.common.net.InetAddresses;
import com.google.protobuf.Any;
import com.google.rpc.ErrorInfo;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.Status.Code;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.StreamObserver;
import io.remit.client.Check;
import io.remit.client.Remit;
import io.remit.client.RemitBuilder;
import io.remit.client.Subject;
import io.remit.spring.RemitAutoConfiguration;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** Which failures make a client fail fast. scripts/tests/frameworks stops a real node. */
@Timeout(120)
class FailFastTest {
  private static final Check CHECK = Check.of("read", "/a");
  private static final Duration THRESHOLD = Duration.ofSeconds(1);

  private final AtomicInteger calls = new AtomicInteger();
  private volatile Consumer<StreamObserver<BatchCheckResponse>> behaviour;
  private Server server;
  private RemitBuilder builder;

  @BeforeEach
  void start() throws IOException {
    var mock = new AccessServiceGrpc.AccessServiceImplBase() {
      @Override
      public void batchCheck(BatchCheckRequest request, StreamObserver<BatchCheckResponse> response) {
        calls.incrementAndGet();
        behaviour.accept(response);
      }
    };
    server = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddresses.forString("127.0.0.1"), 0)).addService(mock).build().start();
    builder = Remit.builder().addresses(List.of("127.0.0.1:" + server.getPort())).key("secret").timeout(Duration.ofHours(1));
  }

  @AfterEach
  void stop() throws InterruptedException {
    server.shutdownNow().awaitTermination();
  }

  private static void allow(StreamObserver<BatchCheckResponse> response) {
    response.onNext(BatchCheckResponse.newBuilder().addResults(Answer.newBuilder().setAllowed(true)).build());
    response.onCompleted();
  }

  private static Object check(Remit remit) {
    return reasonOf(() -> remit.checkMany(Subject.EVERYONE, List.of(CHECK)).get(0));
  }

  @Test
  void anOutageEndsCallsAndQueriesUntilAProbeSucceeds() {
    behaviour = response -> response.onError(Status.UNAVAILABLE.asException());
    try (Remit remit = builder.failFastAfter(THRESHOLD).build()) {
      assertThat(check(remit)).as("a call in progress").isEqualTo("NO_ANSWER");
      // A probe is due once a second, so on a busy machine it can take a few tries to get between two.
      await().pollDelay(Duration.ZERO).atMost(Duration.ofMinutes(1)).untilAsserted(() -> {
        check(remit);
        int before = calls.get();
        assertThat(check(remit)).isEqualTo("NO_ANSWER");
        var authorizer = remit.authorizer(Subject.EVERYONE, query -> {
          throw new AssertionError("it has taken a connection");
        }).build();
        assertThatThrownBy(() -> authorizer.check(CHECK)).hasMessageContainingAll("fail at once", "remit is running");
        assertThat(calls).hasValue(before);
      });
      behaviour = FailFastTest::allow;
      await().atMost(Duration.ofMinutes(1)).until(() -> check(remit).equals(true));
    }
  }

  @Test
  void theStarterFailsFastByDefault() {
    behaviour = response -> response.onError(Status.UNAVAILABLE.asException());
    new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(RemitAutoConfiguration.class))
        .withPropertyValues("remit.addr=127.0.0.1:" + server.getPort(), "remit.key=secret", "remit.timeout=1h",
            "remit.freshness.enabled=false")
        .run(context -> assertThatThrownBy(() -> context.getBean(Remit.class).checkMany(Subject.EVERYONE, List.of(CHECK)))
            .hasMessageContaining("fail at once"));
  }

  @Test
  void aBusyNodeAndShortDeadlinesAreNoOutage() {
    var busy = com.google.rpc.Status.newBuilder().setCode(Code.UNAVAILABLE.value())
        .addDetails(Any.pack(ErrorInfo.newBuilder().setDomain("remit").setReason("NODE_BUSY").build()));
    List<Consumer<StreamObserver<BatchCheckResponse>>> harmless =
        List.of(response -> response.onError(StatusProto.toStatusException(busy.build())), response -> {});
    try (Remit remit = builder.failFastAfter(Duration.ofMillis(200)).build()) {
      for (var each : harmless) {
        behaviour = each;
        for (int i = 0; i < 6; i++) {
          check(remit.withTimeout(Duration.ofMillis(100)));
        }
        behaviour = FailFastTest::allow;
        assertThat(check(remit)).isEqualTo(true);
      }
    }
  }

  @Test
  void aNameThatDoesNotResolveIsAnOutage() {
    // A malformed IPv6 address fails like an unknown name, but needs no DNS server.
    try (Remit remit = builder.addresses(List.of("[::g]:7601")).tls(true).failFastAfter(THRESHOLD).build()) {
      assertThatThrownBy(() -> remit.check(Subject.EVERYONE, CHECK)).hasMessageContainingAll("fail at once", "cannot resolve");
    }
  }
}
