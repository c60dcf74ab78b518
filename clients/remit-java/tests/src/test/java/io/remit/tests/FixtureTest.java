package io.remit.tests;

import static io.remit.tests.Support.MAPPING;
import static io.remit.tests.Support.POLICY;
import static io.remit.tests.Support.issue;
import static io.remit.tests.Types.ISSUE_READ;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.remit.client.Authorizer;
import io.remit.client.Changes;
import io.remit.client.Database;
import io.remit.client.Remit;
import io.remit.client.RemitException;
import io.remit.client.Subject;
import io.remit.junit.RemitTest;
import io.remit.spring.SpringDatabase;
import jakarta.persistence.EntityManager;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import javax.sql.DataSource;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.test.context.support.WithMockUser;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import org.springframework.transaction.annotation.Transactional;

@SpringBootTest
@Transactional
@WithMockUser("1")
@RemitTest(policy = POLICY, mapping = MAPPING)
class FixtureTest {
  @Autowired EntityManager entities;
  @Autowired Tracker.Routes routes;

  @DynamicPropertySource
  static void database(DynamicPropertyRegistry properties) throws IOException {
    Postgres postgres = Postgres.create("fixture");
    postgres.execute(Tracker.ISSUES);
    properties.add("spring.datasource.url", postgres::jdbcUrl);
  }

  @RepeatedTest(2) // the second must not see the rows of the first
  void seesUnflushedRowsAndBulkUpdates() {
    assertThatThrownBy(() -> routes.later(1)).isInstanceOf(AccessDeniedException.class);
    entities.persist(new Tracker.Member());
    assertThat(routes.keyset(0)).containsExactly(1L, 3L, 5L);
    entities.createQuery("update members set ws = 2").executeUpdate();
    assertThat(routes.keyset(0)).isEmpty();
    entities.createQuery("update members set ws = 1").executeUpdate();
    assertThat(routes.later(1)).isPresent();
  }

  @Test
  void explainsUncommittedRows(@Autowired Authorizer authorizer) {
    entities.persist(new Tracker.Member());
    entities.flush();
    assertThat(authorizer.explain(ISSUE_READ.on(issue(1, 1))).staffOnly().explanation().getSourcesCount()).isOne();
  }

  @Test
  void rejectsAGrantThatOnlyARowMayGive(Remit remit) {
    assertThatThrownBy(() -> remit.transaction().add(Changes.grantRole("user:1", "reader", "/ws/1/team/a")).commit())
        .isInstanceOfSatisfying(RemitException.class, e -> assertThat(e.reason()).isEqualTo("MAPPED_RECORD"))
        .hasMessageContaining("members");
  }

  @Test
  void rejectsTheConnectionsThatARelayRejects(Remit remit, @Autowired DataSource pool) throws SQLException {
    try (Connection connection = pool.getConnection(); Statement statement = connection.createStatement()) {
      statement.execute("BEGIN; LOCK TABLE bans");
      assertThat(reads(remit, Database.of(connection))).isFalse();
      statement.execute("TRUNCATE bans");
      assertThatThrownBy(() -> reads(remit, Database.of(connection))).hasMessageContaining("truncated the mapped table bans");
      statement.execute("ROLLBACK; BEGIN ISOLATION LEVEL REPEATABLE READ");
      assertThatThrownBy(() -> reads(remit, Database.of(connection)))
          .isInstanceOfSatisfying(RemitException.class, e -> assertThat(e.reason()).isEqualTo("FRESHNESS_UNKNOWN"))
          .hasMessageContaining("is REPEATABLE READ");
      statement.execute("ROLLBACK");
    }
    entities.createNativeQuery("TRUNCATE bans").executeUpdate();
    assertThat(reads(remit, new SpringDatabase(pool))).as("with a second connection").isFalse();
  }

  private static boolean reads(Remit remit, Database database) {
    return remit.authorizer(Subject.of("user:1"), database).build().check(ISSUE_READ.on(issue(1, 1)));
  }

  @Test
  void saysWhatItNeeds(Remit remit) {
    assertThatThrownBy(() -> reads(remit, Database.of(new DriverManagerDataSource("jdbc:h2:mem:"))))
        .hasMessageContaining("needs PostgreSQL, but the database is H2");
    Authorizer withoutDatabase = remit.authorizerWithoutFreshness(Subject.of("user:1")).build();
    assertThatThrownBy(() -> withoutDatabase.check(ISSUE_READ.on(issue(1, 1)))).hasMessageContaining("the authorizer has no database");
  }

  @Nested
  class InANestedClass {
    @Test
    void eachAuthorizerKeepsItsRows(Remit remit, @Autowired DataSource pool) {
      entities.persist(new Tracker.Member());
      Authorizer inside = remit.authorizer(Subject.of("user:1"), new SpringDatabase(pool)).build();
      Authorizer outside = remit.authorizer(Subject.of("user:1"), Database.of(pool)).build();
      for (int id = 1; id < 3; id++) {
        assertThat(inside.check(ISSUE_READ.on(issue(1, id)))).isTrue();
        assertThat(outside.check(ISSUE_READ.on(issue(1, id)))).isFalse();
      }
    }
  }
}
