package io.remit.tests;

import static io.remit.tests.Support.JSON;
import static io.remit.tests.Types.ISSUE_READ;
import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import access.v1.AccessServiceGrpc;
import access.v1.AccessServiceOuterClass.BatchCheckRequest;
import access.v1.AccessServiceOuterClass.BatchCheckResponse;
import access.v1.AccessServiceOuterClass.ExplainRequest;
import access.v1.AccessServiceOuterClass.ExplainResponse;
import access.v1.AccessServiceOuterClass.Expression;
import access.v1.AccessServiceOuterClass.GetListFilterRequest;
import access.v1.AccessServiceOuterClass.GetListFilterResponse;
import access.v1.AccessServiceOuterClass.ListHoldersRequest;
import access.v1.AccessServiceOuterClass.ListHoldersResponse;
import access.v1.AccessServiceOuterClass.Operator;
import com.google.common.net.InetAddresses;
import com.google.gson.JsonObject;
import com.google.gson.annotations.SerializedName;
import com.google.protobuf.Any;
import com.google.rpc.Code;
import com.google.rpc.ErrorInfo;
import com.google.rpc.Status;
import io.grpc.Server;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.StreamObserver;
import io.remit.client.Authorizer;
import io.remit.client.Check;
import io.remit.client.ExplainedDecision;
import io.remit.client.Remit;
import io.remit.client.RemitBuilder;
import io.remit.client.RemitException;
import io.remit.client.RemitObserver;
import io.remit.client.Subject;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import java.util.logging.SimpleFormatter;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** When an authorizer waits, in the scenarios that all SDKs share. */
class WaitingTest {
  /** Revisions 5 and 6 of one epoch. */
  private static final String OLD = "AQEAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAVZtHbD";
  private static final String NEW = "AQEAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAbAvSd5";

  record Vectors(Map<String, JsonObject> results, List<Scenario> scenarios) {}

  record Scenario(String name, @SerializedName("wait_ms") long waitMs, @SerializedName("max_staleness") long maxStaleness,
      @SerializedName("allow_stale") boolean allowStale, @SerializedName("allow_standby") boolean allowStandby, List<Step> steps) {}

  record Step(String call, List<String> on, Boolean expected, List<String> results, boolean repeats, List<Integer> sent, String want,
      String message, long staleness) {}

  private final List<Integer> sent = new CopyOnWriteArrayList<>();
  private final List<Duration> observed = new ArrayList<>();
  private List<JsonObject> results;
  private int queries;
  private Server server;
  private Remit remit;

  /** Has only the revision of the request's token. */
  private final class Mock extends AccessServiceGrpc.AccessServiceImplBase {
    @Override
    public void batchCheck(BatchCheckRequest request, StreamObserver<BatchCheckResponse> response) {
      sent.add(request.getChecksCount());
      String allowed = request.getToken().equals(NEW) ? ".*/(old|new)" : ".*/old";
      var message = BatchCheckResponse.newBuilder();
      request.getChecksList().forEach(check -> message.addResultsBuilder().setAllowed(check.getResourceUri().matches(allowed)));
      response.onNext(message.build());
      response.onCompleted();
    }

    @Override
    public void explain(ExplainRequest request, StreamObserver<ExplainResponse> response) {
      String type = request.getResourceUri().split("/", -1)[3];
      String reason = Map.of("unreadable", "PERMISSION_MISSING", "stopped", "API_KEY_STOPPED").get(type);
      if (reason != null) {
        var info = ErrorInfo.newBuilder().setDomain("remit").setReason(reason).build();
        var status = Status.newBuilder().setCode(Code.PERMISSION_DENIED_VALUE).addDetails(Any.pack(info)).build();
        response.onError(StatusProto.toStatusRuntimeException(status));
        return;
      }
      String allowed = request.getToken().equals(NEW) ? ".*/(old|changed|new)" : ".*/(old|changed)";
      var message = ExplainResponse.newBuilder().setAllowed(request.getResourceUri().matches(allowed));
      if (!message.getAllowed() && !request.getResourceUri().endsWith("uncaused")) {
        message.getCauseBuilder().setCode("NOT_GRANTED").setPublicMessage("Ask for access.");
      }
      response.onNext(message.build());
      response.onCompleted();
    }

    @Override
    public void listHolders(ListHoldersRequest request, StreamObserver<ListHoldersResponse> response) {
      response.onNext(ListHoldersResponse.getDefaultInstance());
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
    server = NettyServerBuilder.forAddress(address).addService(new Mock()).build().start();
    RemitBuilder builder = Remit.builder().addresses(List.of("127.0.0.1:" + server.getPort())).key("secret").timeout(Duration.ofMinutes(1));
    builder.observer(new RemitObserver() {
      @Override
      public void onStale(Duration age) {
        observed.add(age);
      }
    });
    remit = builder.build();
  }

  @AfterEach
  void stop() throws InterruptedException {
    remit.close();
    server.shutdownNow().awaitTermination();
  }

  @TestFactory
  Stream<DynamicTest> waitsOnlyAsLongAsItMust() throws IOException {
    String text = Files.readString(Path.of("../../testdata/waiting.json")).replace("OLD", OLD).replace("NEW", NEW);
    Vectors vectors = JSON.fromJson(text, Vectors.class);
    return DynamicTest.stream(vectors.scenarios().stream(), Scenario::name, scenario -> {
      Authorizer authorizer = remit.authorizer(Subject.of("user:1"), query -> nextResult())
          .maxWait(Duration.ofMillis(scenario.waitMs()))
          .maxStaleness(Duration.ofSeconds(scenario.maxStaleness()))
          .allowStale(scenario.allowStale())
          .allowStandby(scenario.allowStandby())
          .build();
      for (Step step : scenario.steps()) {
        results = step.results().stream().map(vectors.results()::get).toList();
        assertStep(authorizer, step);
      }
    });
  }

  private String nextResult() {
    queries++;
    return results.get(Math.min(queries, results.size()) - 1).toString();
  }

  private void assertStep(Authorizer authorizer, Step step) {
    queries = 0;
    sent.clear();
    observed.clear();
    if (step.want().matches("RELAY_BEHIND|FRESHNESS_UNKNOWN|API_KEY_STOPPED")) {
      assertThatThrownBy(() -> call(authorizer, step))
          .hasMessageContaining(requireNonNullElse(step.message(), ""))
          .isInstanceOfSatisfying(RemitException.class, e -> assertThat(e.reason()).isEqualTo(step.want()));
    } else {
      Object got = call(authorizer, step);
      if (!step.want().equals("ok")) {
        assertThat(got).hasToString(step.want());
      }
    }
    assertThat(queries).isBetween(results.size(), step.repeats() ? 20 : results.size());
    assertThat(sent).isEqualTo(step.sent());
    assertThat(authorizer.staleness()).hasSeconds(step.staleness());
    assertThat(observed).hasSize(step.staleness() > 0 && queries > 0 ? 1 : 0);
  }

  private static Object call(Authorizer authorizer, Step step) {
    List<Check> checks = step.on().stream().map(path -> Check.of("read", path)).toList();
    return switch (step.call()) {
      case "prefetch" -> authorizer.checkMany(checks);
      case "explain" -> {
        ExplainedDecision why = authorizer.explain(checks.get(0));
        yield why.isAllowed() + "|" + why.staffOnly().code() + "|" + why.getPublicMessage();
      }
      case "list" -> authorizer.listFilter(ISSUE_READ.below("/ws/1"));
      case "token" -> authorizer.token("/ws/1");
      case "refresh" -> authorizer.refresh("/ws/1");
      default -> authorizer.check(step.expected() == null ? checks.get(0) : checks.get(0).expecting(step.expected()));
    };
  }

  @Test
  void reportsEveryStaleDecisionButWarnsOnce() {
    String result = """
        {"token": "%s", "pending": true, "revoking": true, "recent": true, "scope": "/ws/1", "horizon": "{\\"stale_seconds\\": 0.5}"}"""
        .formatted(OLD);
    var builder = remit.authorizer(Subject.of("user:1"), query -> result).maxWait(Duration.ZERO).maxStaleness(Duration.ofMinutes(1));
    List<LogRecord> logged = new CopyOnWriteArrayList<>();
    Logger logger = Logger.getLogger(Remit.class.getName()); // the default backend of System.Logger
    logger.setFilter(logged::add);
    try {
      for (int i = 0; i < 3; i++) {
        builder.build().require(Check.of("read", "/ws/1/old"));
      }
    } finally {
      logger.setFilter(null);
    }
    assertThat(observed).hasSize(3);
    assertThat(logged).extracting(LogRecord::getLevel).containsExactly(Level.WARNING);
    assertThat(new SimpleFormatter().formatMessage(logged.get(0))).contains("up to 500 ms behind in /ws/1", "maxStaleness");
  }

  @Test
  void anIgnoredPrefixFails() {
    assertThatThrownBy(() -> remit.who(Check.of("read", "/ws/1"), "user:")).hasMessageContaining("older release");
  }

  @Test
  void rejectsAnInvalidBound() {
    var builder = remit.authorizer(Subject.EVERYONE, query -> nextResult());
    assertThatThrownBy(() -> builder.maxStaleness(Duration.ofSeconds(-1))).hasMessageContaining("invalid maxStaleness");
    assertThatThrownBy(builder.maxStaleness(Duration.ofMinutes(1)).allowStale(true)::build).hasMessageContaining("cannot be combined");
  }
}
