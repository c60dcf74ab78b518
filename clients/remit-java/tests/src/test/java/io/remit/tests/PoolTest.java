package io.remit.tests;

import static io.remit.tests.Support.POLICY;
import static io.remit.tests.Support.issue;
import static io.remit.tests.Support.reasonOf;
import static io.remit.tests.Types.ISSUE_READ;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.springframework.transaction.TransactionDefinition.ISOLATION_REPEATABLE_READ;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NOT_SUPPORTED;

import com.zaxxer.hikari.HikariDataSource;
import io.remit.client.Authorizer;
import io.remit.client.RemitBuilder;
import io.remit.client.Subject;
import io.remit.junit.RemitNode;
import io.remit.spring.Authorizers;
import io.remit.spring.RemitAutoConfiguration;
import io.remit.spring.SpringDatabase;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Phaser;
import java.util.function.Function;
import javax.sql.DataSource;
import org.apache.commons.dbcp2.BasicDataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Which connections a check takes, with real pools, a relay and a standby. */
class PoolTest {
  private static final int POOL_SIZE = 3;
  private static RemitNode node;
  private static Postgres postgres;
  private static Process relay;
  private static Postgres.Standby standby;

  private final HikariDataSource primary = pool(postgres.jdbcUrl());
  private final HikariDataSource replica = pool(standby.source().getUrl());

  @BeforeAll
  static void start() throws Exception {
    node = RemitNode.start(POLICY, "");
    postgres = Postgres.create("pools");
    postgres.execute("INSERT INTO members VALUES (1, 1), (1, 2); CREATE ROLE rotated LOGIN SUPERUSER");
    relay = postgres.startRelay(node);
    standby = postgres.startStandby();
    await().atMost(Duration.ofMinutes(2)).ignoreExceptions().untilAsserted(() -> new JdbcTemplate(standby.source()).execute("SELECT 1"));
  }

  @AfterAll
  static void stop() {
    standby.close();
    relay.destroyForcibly();
    node.close();
  }

  @AfterEach
  void closePools() {
    primary.close();
    replica.close();
  }

  private static HikariDataSource pool(String url) {
    var pool = new HikariDataSource();
    pool.setJdbcUrl(url);
    pool.setMaximumPoolSize(POOL_SIZE);
    return pool;
  }

  private static Object check(SpringDatabase database, String user) {
    Authorizer authorizer = node.client().authorizer(Subject.of(user), database).maxWait(Duration.ofMinutes(1)).build();
    return reasonOf(() -> authorizer.check(ISSUE_READ.on(issue(1, 1))));
  }

  private static TransactionTemplate transaction(DataSource source) {
    return new TransactionTemplate(new DataSourceTransactionManager(source));
  }

  private static TransactionTemplate jpaTransaction(DataSource source) {
    var factory = new LocalContainerEntityManagerFactoryBean();
    factory.setDataSource(source);
    factory.setManagedTypes(PersistenceManagedTypes.of(Tracker.Member.class.getName()));
    factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
    factory.afterPropertiesSet();
    return new TransactionTemplate(new JpaTransactionManager(factory.getObject()));
  }

  private static TransactionTemplate repeatableRead(DataSource source) {
    TransactionTemplate transaction = transaction(source);
    transaction.setIsolationLevel(ISOLATION_REPEATABLE_READ);
    return transaction;
  }

  /** Runs rounds of as many requests as the pool has connections. Each passes the barrier while it holds one. */
  private static void assertBurstIsAllowed(Function<Runnable, Object> request) throws Exception {
    var barrier = new Phaser(POOL_SIZE);
    Callable<Object> task = () -> request.apply(barrier::arriveAndAwaitAdvance);
    ExecutorService threads = Executors.newCachedThreadPool();
    try {
      for (Future<Object> result : threads.invokeAll(Collections.nCopies(4 * POOL_SIZE, task))) {
        assertThat(result.get()).isEqualTo(true);
      }
    } finally {
      threads.shutdownNow();
    }
  }

  @Test
  void aBurstOfRepeatableReadsNeedsNoConnectionOfItsPool() throws Exception {
    try (var database = new SpringDatabase(primary)) {
      assertBurstIsAllowed(barrier -> repeatableRead(primary).execute(status -> {
        barrier.run();
        return check(database, "user:1");
      }));
    }
  }

  @Test
  void norDoesABurstThatHoldsConnectionsOutOfReach() throws Exception {
    try (var database = new SpringDatabase(primary)) {
      TransactionTemplate suspending = transaction(primary);
      suspending.setPropagationBehavior(PROPAGATION_NOT_SUPPORTED);
      assertBurstIsAllowed(barrier -> transaction(primary).execute(outer -> {
        barrier.run();
        return suspending.execute(inner -> check(database, "user:1"));
      }));
      assertBurstIsAllowed(barrier -> new JdbcTemplate(primary).queryForObject("SELECT 1", (row, number) -> {
        barrier.run();
        return check(database, "user:1");
      }));
    }
  }

  private DataSource routing(String pattern) {
    if (pattern.equals("lazy")) {
      var lazy = new LazyConnectionDataSourceProxy(primary);
      lazy.setReadOnlyDataSource(replica);
      return lazy;
    }
    var router = new AbstractRoutingDataSource() {
      @Override
      protected Object determineCurrentLookupKey() {
        return TransactionSynchronizationManager.isCurrentTransactionReadOnly();
      }
    };
    router.setTargetDataSources(Map.of(false, primary, true, replica));
    router.afterPropertiesSet();
    return new LazyConnectionDataSourceProxy(router);
  }

  @ParameterizedTest
  @CsvSource({"lazy, false", "router, false", "router, true"})
  void aTransactionOnAStandbyAsksThePrimary(String pattern, boolean isJpa) throws Exception {
    DataSource source = routing(pattern);
    var jdbc = new JdbcTemplate(source);
    TransactionTemplate readOnly = isJpa ? jpaTransaction(source) : transaction(source);
    readOnly.setReadOnly(true);
    try (var database = new SpringDatabase(source)) {
      assertBurstIsAllowed(barrier -> readOnly.execute(status -> {
        jdbc.execute("SELECT 1");
        barrier.run();
        Object decision = check(database, "user:1");
        assertThat(jdbc.queryForObject("SELECT pg_is_in_recovery()", Boolean.class)).as("it goes on, on the standby").isTrue();
        assertThat(TransactionSynchronizationManager.isCurrentTransactionReadOnly()).isTrue();
        return decision;
      }));

      postgres.execute("INSERT INTO members VALUES (1, 2) ON CONFLICT DO NOTHING");
      assertThat(check(database, "user:2")).isEqualTo(true);
      var replay = new JdbcTemplate(standby.source());
      replay.execute("SELECT pg_wal_replay_pause()");
      try {
        postgres.execute("DELETE FROM members WHERE id = 2");
        assertThat(readOnly.<Object>execute(status -> check(database, "user:2"))).isEqualTo(false);
      } finally {
        replay.execute("SELECT pg_wal_replay_resume()");
      }
    }
  }

  @Test
  void aStandbyAloneFailsTheCheckButNotTheTransaction() {
    try (var database = new SpringDatabase(replica)) {
      transaction(replica).executeWithoutResult(status -> {
        assertThat(check(database, "user:1")).isEqualTo("FRESHNESS_UNKNOWN");
        new JdbcTemplate(replica).execute("SELECT 1");
      });
    }
  }

  @Test
  void anotherPoolGetsABoundedWait() throws SQLException {
    try (var pool = new BasicDataSource(); var database = new SpringDatabase(pool)) {
      pool.setUrl(postgres.jdbcUrl());
      pool.setMaxTotal(2); // and by default, it waits forever
      assertThat(repeatableRead(pool).<Object>execute(status -> check(database, "user:1"))).isEqualTo(true);
      Connection taken = pool.getConnection();
      assertThat(repeatableRead(pool).<Object>execute(status -> check(database, "user:1"))).isEqualTo("FRESHNESS_UNKNOWN");
      assertThat(Thread.interrupted()).isFalse();
      taken.close();
      assertThat(pool.getNumActive()).isZero();
    }
  }

  @Test
  void theSidePoolFollowsRotatedCredentialsAndClosesWithTheContext() {
    primary.setJdbcUrl(postgres.jdbcUrl().replace("user=postgres&", ""));
    primary.setUsername("postgres");
    var admin = new JdbcTemplate(postgres.source());
    Callable<List<Integer>> rotated = () -> admin.queryForList("SELECT pid FROM pg_stat_activity WHERE usename = 'rotated'", Integer.class);
    new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(RemitAutoConfiguration.class))
        .withBean(RemitBuilder.Customizer.class, () -> node, bean -> bean.setDestroyMethodName(""))
        .withBean(DataSource.class, () -> primary, bean -> bean.setDestroyMethodName(""))
        .withPropertyValues("remit.freshness.max-wait=1m")
        .run(context -> {
          Authorizer job = context.getBean(Authorizers.class).forJob(Subject.of("user:1"));
          assertThat(repeatableRead(primary).<Boolean>execute(status -> job.check(ISSUE_READ.on(issue(1, 1))))).isTrue();
          await().atMost(Duration.ofMinutes(1)).until(() -> primary.getHikariPoolMXBean().getTotalConnections() == POOL_SIZE);
          primary.setUsername("rotated");
          var database = new SpringDatabase(primary);
          try (Connection first = database.connect(); Connection second = database.connect()) {
            assertThat(List.of(first.getMetaData().getUserName(), second.getMetaData().getUserName())).contains("rotated");
          }
        });
    await().atMost(Duration.ofSeconds(50)).until(rotated, List::isEmpty); // before the idle timeout
  }
}
