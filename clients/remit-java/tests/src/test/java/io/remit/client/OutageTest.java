package io.remit.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status.Code;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The rules of clients/DESIGN.md, on a clock that the test moves. */
class OutageTest {
  private static final List<String> NODES = List.of("a", "b");

  private long millis;
  private final Outage outage = new Outage(Duration.ofSeconds(5), () -> millis * 1_000_000);

  private void failAt(long time, String node) {
    millis = time;
    outage.beginAttempt();
    outage.noteFailure(node, NODES, new RemitException(Code.UNAVAILABLE, "NO_LEADER", "there is no leader"));
    outage.endAttempt();
  }

  private String admitAt(long time) {
    millis = time;
    try {
      return outage.admit() ? "probe" : "call";
    } catch (RemitException e) {
      return e.reason();
    }
  }

  private void confirmAt5000() {
    failAt(0, "a");
    failAt(0, "b");
    failAt(4999, "a");
    assertThat(admitAt(4999)).isEqualTo("call");
    failAt(5000, "b");
  }

  @Test
  void oneNodeIsNoOutage() {
    for (int time = 0; time < 20_000; time += 1000) {
      failAt(time, "a");
    }
    assertThat(admitAt(millis)).isEqualTo("call");
  }

  @Test
  void aSuspicionIsForgottenAfterAPause() {
    failAt(0, "a");
    failAt(0, "b");
    failAt(5000, "a");
    failAt(5000, "b");
    assertThat(admitAt(5000)).isEqualTo("call");
  }

  @Test
  void oneCallASecondProbesUntilANodeResponds() {
    confirmAt5000();
    assertThat(List.of(admitAt(5999), admitAt(6000), admitAt(6001))).containsExactly("NO_LEADER", "probe", "NO_LEADER");
    outage.beginAttempt();
    assertThat(admitAt(9000)).as("while the probe is in flight").isEqualTo("NO_LEADER");
    outage.noteResponse("a");
    outage.endAttempt();
    outage.endProbe();
    assertThat(admitAt(9000)).isEqualTo("call");
  }

  @Test
  void everyCallProbesWhileTheEvidenceIsTooOld() {
    confirmAt5000();
    millis = 7000;
    outage.throwIfRejecting();
    assertThat(admitAt(7000)).isEqualTo("probe");
    outage.beginAttempt();
    assertThat(admitAt(7001)).isEqualTo("probe");
    failAt(7002, "a");
    assertThat(admitAt(7003)).isEqualTo("NO_LEADER");
  }

  @Test
  void onlyChecksCountAndOnlyWithAThreshold() {
    assertThat(outage.appliesTo("permissions.v1.PermissionsService/Check")).isTrue();
    assertThat(outage.appliesTo("changes.v1.ChangesService/Apply")).isFalse();
    assertThat(new Outage(Duration.ZERO, System::nanoTime).appliesTo("access.v1.AccessService/BatchCheck")).isFalse();
  }
}
