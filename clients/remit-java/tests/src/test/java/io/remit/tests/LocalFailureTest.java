package io.remit.tests;

import static io.remit.tests.Support.POLICY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.remit.client.Changes;
import io.remit.client.Check;
import io.remit.client.Remit;
import io.remit.client.RemitBuilder;
import io.remit.client.RemitException;
import io.remit.client.Subject;
import io.remit.junit.RemitNode;
import io.remit.junit.RemitTest;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Failures of the application's own process, with a healthy node. */
@RemitTest(policy = POLICY)
@Timeout(120)
class LocalFailureTest {
  private static final Check CHECK = Check.of("issue.read", "/ws/1");

  private record Faulty(String callback, AtomicInteger throwCount) implements ClientInterceptor {
    void throwIn(String current) {
      if (current.equals(callback)) {
        throwCount.incrementAndGet();
        throw new IllegalStateException("a bug in " + callback);
      }
    }

    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
      return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
        @Override
        public void start(Listener<A> listener, Metadata headers) {
          super.start(new SimpleForwardingClientCallListener<>(listener) {
            @Override
            public void onHeaders(Metadata received) {
              throwIn("onHeaders");
              super.onHeaders(received);
            }

            @Override
            public void onMessage(A message) {
              throwIn("onMessage");
              super.onMessage(message);
            }

            @Override
            public void onClose(Status status, Metadata trailers) {
              throwIn("onClose");
              super.onClose(status, trailers);
            }
          }, headers);
        }
      };
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"onHeaders", "onMessage", "onClose"})
  void anInterceptorThatThrowsIsNamedAndNotRetried(String callback, RemitNode node) {
    var faulty = new Faulty(callback, new AtomicInteger());
    RemitBuilder builder = Remit.builder().interceptor(faulty).timeout(Duration.ofMinutes(1));
    node.customize(builder);
    try (Remit remit = builder.build()) {
      assertThatThrownBy(() -> remit.check(Subject.EVERYONE, CHECK))
          .hasFieldOrPropertyWithValue("reason", "CLIENT_ERROR")
          .hasMessageContaining("IllegalStateException: a bug in " + callback)
          .hasCauseInstanceOf(IllegalStateException.class);
      assertThat(faulty.throwCount).hasValue(1);
      assertThatThrownBy(remit.transaction().add(Changes.grantRole("user:" + callback, Types.Roles.READER, "/ws/31"))::commit)
          .hasMessageContaining("a bug in " + callback);
    }
  }

  /** Makes a check in a JVM of its own, and prints its error. */
  static final class Application {
    static final String BUILT = "the client is built";

    public static void main(String[] args) {
      try (Remit remit = Remit.builder().timeout(Duration.ofMinutes(1)).build()) {
        System.out.println(BUILT);
        remit.check(Subject.EVERYONE, Check.of("issue.read", "/ws/1"));
      } catch (RemitException e) {
        System.out.println(e);
      }
    }
  }

  /** Returns what the application prints. */
  private static String runApplication(RemitNode node, String option, String classPath) throws IOException {
    String java = System.getProperty("java.home") + "/bin/java";
    // A JVM writes its statistics and Netty's libraries to /tmp, and would stall with a busy disk.
    String tmpdir = "-Djava.io.tmpdir=" + System.getProperty("java.io.tmpdir");
    Process process = node.command()
        .command(java, "-XX:TieredStopAtLevel=1", "-XX:+PerfDisableSharedMem", tmpdir, option, "-cp", classPath, Application.class.getName())
        .redirectError(ProcessBuilder.Redirect.DISCARD).start();
    return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
  }

  @Test
  void theTransportIsLoadedBeforeTheFirstCall(RemitNode node) throws Exception {
    assertThat(runApplication(node, "-verbose:class", System.getProperty("java.class.path")))
        .containsSubsequence("io.grpc.internal.ManagedChannelImpl source:", Application.BUILT);
  }

  @Test
  void mixedVersionsOfGrpcAreNamed(RemitNode node) throws Exception {
    assertThat(runApplication(node, "-XX:+UseSerialGC", "target/old-grpc-core.jar:" + System.getProperty("java.class.path")))
        .contains("(INCOMPATIBLE_GRPC)", "grpc-core=1.75.0", "grpc-bom")
        .doesNotContain("remit is running");
  }
}
