package io.remit.tests;

import static io.remit.tests.Support.POLICY;
import static io.remit.tests.Support.issue;
import static io.remit.tests.Support.reasonOf;
import static io.remit.tests.Types.ISSUE;
import static io.remit.tests.Types.ISSUE_READ;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import access.v1.AccessServiceOuterClass.Operator;
import com.google.gson.JsonElement;
import io.remit.client.Authorizer;
import io.remit.client.AuthorizerBuilder;
import io.remit.client.Check;
import io.remit.client.Database;
import io.remit.client.DeniedException;
import io.remit.client.Remit;
import io.remit.client.RemitBuilder;
import io.remit.client.RemitException;
import io.remit.client.ResourceType;
import io.remit.client.Subject;
import io.remit.junit.RemitNode;
import io.remit.spring.SpringDatabase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

/** Authorizers with a real relay. */
class AuthorizerTest {
  private static final Check READ = ISSUE_READ.on(issue(1, 1));
  private static RemitNode node;
  private static Postgres postgres;
  private static Process relay;

  @BeforeAll
  static void start() throws IOException {
    node = RemitNode.start(POLICY, "");
    postgres = Postgres.create("authorizers");
  }

  @BeforeEach
  void reset() throws IOException {
    postgres.execute("DELETE FROM members; INSERT INTO members VALUES (1, 1), (2, 1)");
    if (relay == null || !relay.isAlive()) {
      relay = postgres.startRelay(node);
    }
    postgres.awaitRelay(node);
  }

  @AfterAll
  static void stop() {
    killRelay();
    node.close();
  }

  private static void killRelay() {
    relay.destroyForcibly().onExit().join();
  }

  private static AuthorizerBuilder builder(Database database) {
    return node.client().authorizer(Subject.of("user:1"), database).maxWait(Duration.ofSeconds(relay.isAlive() ? 60 : 0));
  }

  private static AuthorizerBuilder builder() {
    return builder(Database.of(postgres.source()));
  }

  @Test
  void seesEveryCommitAndRemembersUntilRefresh() {
    Authorizer authorizer = builder().build();
    for (int i = 0; i < 10; i++) {
      assertThat(authorizer.permissions(ISSUE, List.of(issue(1, 1), issue(3, 1)))).containsExactly(Set.of(ISSUE_READ), Set.of());
      postgres.execute("DELETE FROM members");
      assertThat(builder().build().check(READ)).isFalse();
      authorizer.require(READ);
      authorizer.refresh();
      assertThatThrownBy(() -> authorizer.require(READ)).isInstanceOf(DeniedException.class);
      postgres.execute("INSERT INTO members VALUES (1, 1)");
      assertThat(authorizer.refresh("/ws/1")).isTrue();
    }
  }

  @Test
  void failsOnlyWhereARevocationIsUndelivered() {
    killRelay();
    postgres.execute("DELETE FROM members WHERE ws = 1; INSERT INTO members VALUES (3, 1)");
    Authorizer authorizer = builder().maxWait(Duration.ofMillis(50)).build();
    assertThat(authorizer.checkMany(List.of(ISSUE_READ.on(issue(2, 1)), ISSUE_READ.on(issue(3, 1))))).containsExactly(true, false);
    assertThat(authorizer.listFilter(ISSUE_READ.below("/ws/2")).tree().getOperator()).isEqualTo(Operator.AND);
    assertThat(authorizer.listPage(ISSUE_READ.below("/ws/2"), Support.searchFor(issue(2, 1)), 1, 0)).hasSize(1);
    var withForeignParent = ResourceType.builder("t", "/ws/{ws}/t/{id}").parent("/ws/{other}/team/a").permission("issue.read").build();
    assertThat(Stream.<Supplier<?>>of(
            () -> authorizer.check(READ),
            () -> authorizer.check(ISSUE_READ.on(issue(2, 1)).withParent("/ws/1/team/a")),
            () -> authorizer.listFilter(ISSUE_READ.below("/")),
            () -> authorizer.searchFilter(ISSUE_READ.below("/ws/1"), Support.QDRANT),
            () -> authorizer.listPage(ISSUE_READ.below("/ws/1"), Support.searchFor(issue(1, 1)), 1, 0),
            () -> authorizer.listFilter(withForeignParent.permission("issue.read").below("/ws/2")),
            () -> authorizer.token("/ws/1"))
        .map(Support::reasonOf)).containsOnly("RELAY_BEHIND");
    assertThat(authorizer.refresh("/ws/3")).isFalse();
    assertThat(builder().allowStale(true).build().check(READ)).isTrue();
    assertThat(reasonOf(() -> builder().allowStale(true).schema("a\"b").build().check(READ))).isEqualTo("FRESHNESS_UNKNOWN");

    assertThat(builder().maxStaleness(Duration.ofHours(1)).allowStandby(true).build().check(READ)).isTrue();
    assertThat(reasonOf(() -> builder().maxStaleness(Duration.ofMillis(1)).build().check(READ))).isEqualTo("RELAY_BEHIND");
    Authorizer bystander = node.client().authorizer(Subject.of("user:2"), Database.of(postgres.source())).maxWait(Duration.ZERO).build();
    assertThat(bystander.check(READ)).isFalse();
    assertThat(reasonOf(() -> bystander.token("/ws/1"))).isEqualTo("RELAY_BEHIND");
  }

  @Test
  void anAuthorizerWithoutADatabaseReportsTheMappingOnce() {
    Supplier<String> logOfACheck = () ->
        Logs.of(Remit.class.getName(), () -> node.client().authorizerWithoutFreshness(Subject.of("user:1")).build().check(READ));
    assertThat(Logs.of(Remit.class.getName(), () -> builder().build().check(READ))).isEmpty();
    assertThat(logOfACheck.get()).contains("the project has a mapping", "remit.freshness.enabled=false");
    assertThat(logOfACheck.get()).isEmpty();
  }

  record FreshnessVector(String name, String outcome, String invalid, String mapping, JsonElement result) {}

  @TestFactory
  Stream<DynamicTest> onlyAnExplicitAnswerIsFresh() throws IOException {
    String token = builder().build().token("/ws/1");
    String vectors = Files.readString(Path.of("../../testdata/freshness.json")).replace("TOKEN", token);
    return DynamicTest.stream(Stream.of(Support.JSON.fromJson(vectors, FreshnessVector[].class)), FreshnessVector::name, vector -> {
      assertOutcome(vector, token, false);
      assertOutcome(vector, token, true);
    });
  }

  private static void assertOutcome(FreshnessVector vector, String token, boolean allowStale) {
    String result = vector.result().isJsonPrimitive() ? vector.result().getAsString() : vector.result().toString();
    Authorizer authorizer = builder(query -> result).maxWait(Duration.ZERO).allowStale(allowStale).build();
    List<Object> outcomes = List.of(
        reasonOf(() -> authorizer.check(READ)),
        reasonOf(() -> authorizer.listFilter(ISSUE_READ.below("/ws/1")).tree().getOperator()),
        reasonOf(() -> authorizer.token("/ws/1")),
        reasonOf(() -> authorizer.freshMapping("/ws/1")),
        reasonOf(() -> authorizer.refresh("/ws/1")));
    if (vector.outcome().equals("unknown")) {
      assertThat(outcomes).containsOnly("FRESHNESS_UNKNOWN");
    } else if (vector.outcome().equals("behind") && !allowStale) {
      assertThat(outcomes).containsOnly("RELAY_BEHIND");
    } else {
      String mapping = vector.mapping() == null ? "." : vector.mapping();
      assertThat(outcomes)
          .containsExactly(true, Operator.AND, result.contains(token) ? token : "", mapping, vector.outcome().equals("current"));
    }
    if (vector.invalid() != null) {
      assertThatThrownBy(() -> authorizer.check(READ))
          .hasMessageContainingAll("no valid \"" + vector.invalid() + "\"", result, "remit sync init");
    }
  }

  @Test
  void neitherTrustsNorAbortsAnOldSnapshot() throws SQLException {
    try (Connection connection = postgres.source().getConnection(); Statement statement = connection.createStatement()) {
      statement.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM members");
      Authorizer authorizer = builder(Database.of(connection)).build();
      assertThat(reasonOf(() -> authorizer.check(READ))).isEqualTo("FRESHNESS_UNKNOWN");
      statement.execute("SELECT 1; COMMIT; BEGIN");
      assertThat(reasonOf(() -> authorizer.check(Check.of("issue.read", "ws")))).isEqualTo("INVALID_RESOURCE_URI");
      assertThat(authorizer.check(READ)).isTrue();
      statement.execute("ALTER TABLE bans DISABLE TRIGGER ALL");
      assertThatThrownBy(() -> authorizer.refresh("/")).hasMessageContaining("needs a second connection");
    }
  }

  @Test
  void aStandbyNeedsTheOptionAndIsAsFreshAsItsReplay() throws Exception {
    try (Postgres.Standby standby = postgres.startStandby()) {
      var replica = new JdbcTemplate(standby.source());
      await().atMost(Duration.ofMinutes(2)).ignoreExceptions().untilAsserted(() -> replica.execute("SELECT 1"));
      try (Connection connection = standby.source().getConnection()) {
        List<Database> databases = List.of(Database.of(standby.source()), Database.of(connection), new SpringDatabase(standby.source()));
        Runnable assertNeedsTheOption = () -> assertThat(databases).allSatisfy(database ->
            assertThatThrownBy(() -> builder(database).build().check(READ))
                .hasMessageContaining("allowStandby accepts")
                .isInstanceOfSatisfying(RemitException.class, e -> assertThat(e.reason()).isEqualTo("FRESHNESS_UNKNOWN")));
        Supplier<Stream<Object>> outcomes =
            () -> databases.stream().map(database -> reasonOf(() -> builder(database).allowStandby(true).build().check(READ)));
        assertNeedsTheOption.run();
        assertThat(outcomes.get()).containsOnly(true);

        var transaction = new TransactionTemplate(new DataSourceTransactionManager(standby.source()));
        transaction.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ); // so SpringDatabase needs a second connection
        transaction.executeWithoutResult(status -> {
          assertNeedsTheOption.run();
          assertThat(outcomes.get()).containsOnly(true);
          killRelay();
          postgres.execute("DELETE FROM members");
          // It polls on another thread, and so outside the transaction.
          await().atMost(Duration.ofMinutes(2)).until(() -> replica.queryForList("SELECT 1 FROM members").isEmpty());
          assertThat(outcomes.get()).containsOnly("RELAY_BEHIND");
        });
        relay = postgres.startRelay(node);
        assertThat(outcomes.get()).containsOnly(false);
      }
    }
  }

  @Test
  void aCallsValuesReplaceThoseOfTheRequest() {
    postgres.execute("UPDATE members SET role = 'maintainer'");
    Authorizer authorizer = builder().value("mfa", true).value("ip", "unknown").build();
    assertThat(authorizer.checkMany(List.of(READ, READ.withValue("mfa", false), READ.withValue("mfa", null))))
        .containsExactly(true, false, false);
    assertThat(authorizer.listFilter(ISSUE_READ.below("/ws/1")).tree().getOperator()).isNotEqualTo(Operator.NEVER);
    assertThat(authorizer.listPage(ISSUE_READ.below("/ws/1"), Support.searchFor(issue(1, 1)), 1, 0)).hasSize(1);
    assertThat(builder().build().listPage(ISSUE_READ.below("/ws/1"), Support.searchFor(issue(1, 1)), 1, 0)).isEmpty();
    assertThat(builder().build().listFilter(ISSUE_READ.below("/ws/1")).tree().getOperator()).isEqualTo(Operator.NEVER);
  }

  @Test
  void failsAfterARestoreUntilTheRepair(@TempDir Path directory) throws IOException {
    RemitBuilder settings = Remit.builder();
    node.customize(settings);
    Remit idle = settings.build();
    idle.consistent().check(Subject.EVERYONE, READ);
    node.cli("snapshot", "save", directory + "/snapshot");
    postgres.execute("DELETE FROM members");
    assertThat(builder().build().check(READ)).isFalse();
    killRelay();
    node.cli("snapshot", "restore", directory + "/snapshot", "--yes");
    node.cli("recover", "revocations", "--yes");
    node.cli("release"); // which does not wait for the relay
    for (int i = 0; i < 2; i++) { // before and after the client has a token of the new epoch
      assertThat(reasonOf(() -> builder().build().check(READ))).isEqualTo("RELAY_BEHIND");
    }
    assertThat(reasonOf(() -> builder().maxStaleness(Duration.ofHours(1)).build().check(READ))).isEqualTo("RELAY_BEHIND");
    relay = postgres.startRelay(node);
    try (idle) { // which still has a token of the old epoch
      await().atMost(Duration.ofMinutes(2)).ignoreExceptions().until(() -> !builder().build().check(READ));
      Authorizer authorizer = idle.authorizer(Subject.of("user:1"), Database.of(postgres.source())).maxWait(Duration.ofMinutes(1)).build();
      assertThat(List.of(authorizer.refresh("/ws/1"), authorizer.check(READ))).containsExactly(true, false);
    }
  }
}
