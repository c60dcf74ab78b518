package io.remit.tests;

import io.remit.client.Remit;
import io.remit.client.sql.SqlDialect;
import jakarta.persistence.criteria.CriteriaBuilder;
import jakarta.persistence.criteria.CriteriaQuery;
import jakarta.persistence.criteria.Root;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.hibernate.SessionFactory;
import org.hibernate.cfg.Configuration;
import org.springframework.data.jpa.domain.Specification;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

/** The databases, node and cases that scripts/tests/databases provides. Its README describes them. */
final class Servers {
  static final Command CASES = read();

  private Servers() {}

  private static Command read() {
    try {
      return Command.of(Files.readString(Path.of(System.getenv("REMIT_TEST_CASES"))));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static Stream<String> started() {
    return Stream.of("postgres", "mysql").filter(CASES::has);
  }

  static SqlDialect dialect(String server) {
    return server.equals("mysql") ? SqlDialect.MYSQL : SqlDialect.POSTGRESQL;
  }

  static String url(String server) {
    return server.equals("postgres") ? Postgres.jdbcUrl(CASES.map(server).get("host"), "postgres")
        : "jdbc:mysql://localhost/test?user=root&socketFactory=org.newsclub.net.mysql.AFUNIXDatabaseSocketFactoryCJ&junixsocket.file="
            + CASES.map(server).get("socket");
  }

  /** Has the harder settings: statements that the server prepares, and a small character set. Hibernate has the defaults. */
  static JdbcTemplate jdbc(String server) {
    String settings = server.equals("mysql") ? "&useServerPrepStmts=true&characterEncoding=latin1" : "&prepareThreshold=-1";
    return new JdbcTemplate(new SingleConnectionDataSource(url(server) + settings, true));
  }

  static Configuration hibernate(String server, Class<?>... entities) {
    var configuration = new Configuration().setProperty("hibernate.connection.url", url(server));
    Stream.of(entities).forEach(configuration::addAnnotatedClass);
    return configuration;
  }

  static Remit client(String project) {
    Map<String, String> node = CASES.map("remit");
    return Remit.builder().addresses(List.of(CASES.text("remit_addr"))).key(node.get("key")).project(project)
        .timeout(Duration.ofMinutes(1)).build();
  }

  /** Returns the sorted values of the attribute pk. */
  static <T> List<Long> keys(SessionFactory factory, Class<T> entity, Specification<T> where) {
    CriteriaBuilder builder = factory.getCriteriaBuilder();
    CriteriaQuery<Long> query = builder.createQuery(Long.class);
    Root<T> root = query.from(entity);
    query.select(root.get("pk")).where(where.toPredicate(root, query, builder)).orderBy(builder.asc(root.get("pk")));
    return factory.fromTransaction(session -> session.createQuery(query).getResultList());
  }
}
