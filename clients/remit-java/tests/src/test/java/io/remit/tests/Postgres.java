package io.remit.tests;

import static io.remit.tests.Support.MAPPING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.remit.client.Authorizer;
import io.remit.client.Database;
import io.remit.client.Subject;
import io.remit.junit.RemitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.util.FileSystemUtils;

/** A database with the shared tables, on a server that runs until the JVM exits. */
record Postgres(String name) {
  private static final String SCRIPT = "../../../scripts/framework/postgres";
  private static Path directory;

  static Postgres create(String name) throws IOException {
    if (directory == null) {
      directory = Files.createTempDirectory("remit-postgres");
      Process server = new ProcessBuilder(SCRIPT, "serve", directory.toString(), "-F", "-c", "jit=off")
          .redirectErrorStream(true).redirectOutput(Path.of("target/postgres.log").toFile()).start();
      Runtime.getRuntime().addShutdownHook(new Thread(() -> {
        server.destroy();
        server.onExit().completeOnTimeout(server, 10, TimeUnit.SECONDS).join();
        FileSystemUtils.deleteRecursively(directory.toFile());
      }));
    }
    await().atMost(Duration.ofMinutes(2)).ignoreExceptions().untilAsserted(() -> new Postgres("postgres").execute("SELECT 1"));
    new Postgres("postgres").execute("CREATE DATABASE " + name);
    new Postgres(name).execute(Files.readString(Path.of(Support.FILES, "tables.sql")));
    return new Postgres(name);
  }

  static String jdbcUrl(Object directory, String name) {
    return "jdbc:postgresql://localhost/" + name + "?user=postgres&sslmode=disable"
        + "&socketFactory=org.newsclub.net.unix.AFUNIXSocketFactory$FactoryArg&socketFactoryArg=" + directory + "/.s.PGSQL.5432";
  }

  String jdbcUrl() {
    return jdbcUrl(directory, name);
  }

  String url() {
    return "postgresql://postgres@/" + name + "?host=" + directory;
  }

  DataSource source() {
    return new DriverManagerDataSource(jdbcUrl());
  }

  void execute(String sql) {
    new JdbcTemplate(source()).execute(sql);
  }

  /** Installs the mapping, starts a relay, and waits until that has caught up. */
  Process startRelay(RemitNode node) throws IOException {
    node.cli("sync", "init", "--database", url(), "--mapping", MAPPING);
    Process relay = node.command("sync", "--database", url())
        .redirectErrorStream(true).redirectOutput(Path.of("target/relay-" + name + ".log").toFile()).start();
    Runtime.getRuntime().addShutdownHook(new Thread(relay::destroyForcibly));
    awaitRelay(node);
    return relay;
  }

  record Standby(Process server, DriverManagerDataSource source) implements AutoCloseable {
    @Override
    public void close() {
      server.destroy();
      server.onExit().completeOnTimeout(server, 10, TimeUnit.SECONDS).join();
    }
  }

  /** Starts a streaming standby, which may not accept connections yet. Its feedback keeps an open snapshot from blocking replay. */
  Standby startStandby() throws IOException, InterruptedException {
    Path standby = directory.resolve("standby-" + name);
    Path log = Path.of("target/standby.log");
    Process backup = new ProcessBuilder(SCRIPT, "exec", "pg_basebackup", "-h", directory.toString(), "-p", "5432", "-U", "postgres",
        "-D", standby + "/data", "-R", "--checkpoint=fast", "--no-sync").redirectErrorStream(true).redirectOutput(log.toFile()).start();
    assertThat(backup.waitFor()).as("the exit status of pg_basebackup, which logs to %s", log).isZero();
    Process server = new ProcessBuilder(SCRIPT, "serve", standby.toString(), "-F", "-c", "jit=off", "-c", "hot_standby_feedback=on")
        .redirectErrorStream(true).redirectOutput(log.toFile()).start();
    return new Standby(server, new DriverManagerDataSource(jdbcUrl(standby, name)));
  }

  void awaitRelay(RemitNode node) {
    Authorizer authorizer = node.client().authorizer(Subject.of("user:1"), Database.of(source())).build();
    await().atMost(Duration.ofMinutes(2)).ignoreExceptions().until(() -> authorizer.refresh("/"));
  }
}
