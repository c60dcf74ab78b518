package io.remit.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.util.concurrent.Uninterruptibles;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.remit.client.Database;
import io.remit.client.internal.Fixture;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;

/** Talks to {@code remit sync fixture}, which has all the rules: it asks for queries, and delivers their results to the node. */
final class MappingFixture implements Fixture {
  private final Process process;
  private final List<String> errors = new CopyOnWriteArrayList<>();
  private final Thread errorReader;
  private volatile String sql = "";
  /** The result that yielded the query, which names the mapped tables. */
  private volatile String catalog = "";
  private String delivered = "";
  private String token = "";

  MappingFixture(Process process) {
    this.process = process;
    // It warns of bad rows there.
    errorReader = new Thread(() -> process.errorReader(UTF_8).lines().forEach(line -> {
      System.err.println(line);
      errors.add(line);
    }));
    errorReader.setDaemon(true);
    errorReader.start();
    send("");
  }

  /** Queries without the lock, since a parallel test may hold what the query waits for. */
  @Override
  public String read(Database database, boolean allowStandby) {
    var connection = new ConnectionCheck(database, allowStandby);
    connection.requirePostgres();
    database.flush();
    String rows = readRows(database);
    connection.requireUsable(catalog);
    return rows;
  }

  private String readRows(Database database) {
    while (true) {
      String asked = sql;
      String rows = query(database, asked);
      synchronized (this) {
        if (asked.equals(sql) && send(rows)) {
          return rows;
        }
      }
    }
  }

  @Override
  public synchronized <T> T with(String rows, Function<String, T> call) {
    if (!rows.equals(delivered) && !send(rows)) {
      throw new IllegalStateException("remit sync fixture: the tables have changed, so refresh the authorizer");
    }
    return call.apply(token);
  }

  private static String query(Database database, String sql) {
    try {
      return database.query(connection -> {
        try (Statement statement = connection.createStatement(); ResultSet row = statement.executeQuery(sql)) {
          row.next();
          return row.getString(1);
        }
      });
    } catch (SQLException e) {
      throw new IllegalStateException("cannot read the mapped tables: " + e.getMessage(), e);
    }
  }

  /** Reports whether the result was delivered. Otherwise, there is a new query to run. */
  private boolean send(String result) {
    delivered = "";
    JsonObject reply = exchange(result);
    if (reply.has("error")) {
      throw new IllegalStateException("remit sync fixture: " + reply.get("error").getAsString());
    }
    if (reply.has("sql")) {
      sql = reply.get("sql").getAsString();
      catalog = result;
    }
    if (reply.has("token")) {
      token = reply.get("token").getAsString();
      delivered = result;
    }
    return reply.has("token");
  }

  private JsonObject exchange(String result) {
    try {
      if (!result.isEmpty()) {
        process.outputWriter(UTF_8).append(result).append('\n').flush();
      }
      String reply = process.inputReader(UTF_8).readLine();
      if (reply == null) {
        Uninterruptibles.joinUninterruptibly(errorReader);
        throw new IllegalStateException("remit sync fixture has exited: " + errors);
      }
      return JsonParser.parseString(reply).getAsJsonObject();
    } catch (IOException e) {
      throw new UncheckedIOException("remit sync fixture has exited: " + errors, e);
    }
  }
}
