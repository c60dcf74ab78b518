package io.remit.tests;

import access.v1.AccessServiceOuterClass.Column;
import access.v1.AccessServiceOuterClass.ColumnType;
import access.v1.AccessServiceOuterClass.Expression;
import access.v1.AccessServiceOuterClass.Operator;
import io.remit.client.Authorizer;
import io.remit.client.Changes;
import io.remit.client.Check;
import io.remit.client.Database;
import io.remit.client.KeysetPage;
import io.remit.client.Permission;
import io.remit.client.Remit;
import io.remit.client.ResourceType;
import io.remit.client.Search;
import io.remit.client.Subject;
import io.remit.client.Transaction;
import io.remit.client.sql.SqlDialect;
import io.remit.junit.RemitNode;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The calling thread's CPU time for each method that takes or returns many rows, at a usual size and at ten times that. */
public final class GrowthBenchmark {
  private static final int USUAL_SIZE = 300;
  private static final int WARM_UP_ROUNDS = 4;
  private static final int ROUNDS = 5;
  private static final Subject ANNA = Subject.of("anna");
  private static final ResourceType<Integer> ISSUE = ResourceType.<Integer>builder("issue", "/ws/1/issue/{id:int}")
      .parent("/ws/1/team/{team:int}").column("id", id -> id).column("team", id -> id % 5).permission("read").permission("edit").build();
  private static final Permission<Integer> READ = ISSUE.permission("read");

  private GrowthBenchmark() {}

  public static void main(String[] arguments) {
    try (RemitNode node = RemitNode.start("", "")) {
      node.cli("permission", "create", "read");
      node.cli("permission", "create", "edit");
      Remit remit = node.client().withTimeout(Duration.ofMinutes(2));
      remit.transaction().add(Changes.grantPermission("anna", "read", "/ws")).commit();
      Map<String, Runnable> large = cases(remit, 10 * USUAL_SIZE);
      cases(remit, USUAL_SIZE).forEach((name, usual) -> compare(name, usual, large.get(name)));
    }
  }

  private static Map<String, Runnable> cases(Remit remit, int size) {
    List<Integer> rows = IntStream.range(0, size).boxed().toList();
    List<String> paths = rows.stream().map(id -> "/ws/1/issue/" + id).toList();
    List<Check> checks = paths.stream().map(path -> Check.of("read", path)).toList();
    List<Check> acrossTenants = rows.stream().map(id -> Check.of("read", "/ws/" + id + "/issue/1")).toList();
    Subject many = Subject.of("with-" + size);
    Transaction setUp = remit.transaction();
    paths.forEach(path -> setUp.add(Changes.grantPermission(many.principal(), "read", path)));
    rows.forEach(id -> setUp.add(Changes.grantPermission("user:" + id, "read", "/shared/" + size)));
    setUp.commit();
    var page = new KeysetPage<Integer, Integer, Integer>(size, null, id -> id,
        (filter, after, limit) -> rows.stream().skip(after == null ? 0 : after + 1).limit(limit).toList());
    var search = new Search<Integer, Integer, Integer>(Support.QDRANT, (filter, limit) -> rows.subList(0, Math.min(limit, size)), id -> id,
        ids -> ids.stream().collect(Collectors.toMap(Function.identity(), Function.identity())));
    Expression tree = Expression.newBuilder().setOperator(Operator.OR).addOperands(leaf(Operator.IN, "name", paths))
        .addOperands(leaf(Operator.UNDER, "path", paths)).build();

    var cases = new LinkedHashMap<String, Runnable>();
    cases.put("checkMany", () -> remit.checkMany(ANNA, checks));
    cases.put("authorizer.checkMany", () -> authorizer(remit).checkMany(checks));
    cases.put("authorizer.checkMany, with a tenant for each", () -> authorizer(remit, 0).checkMany(acrossTenants));
    cases.put("authorizer.permissions", () -> authorizer(remit).permissions(ISSUE, rows));
    cases.put("authorizer.prefetch, and a check of each row", () -> {
      Authorizer authorizer = authorizer(remit);
      authorizer.prefetch(ISSUE, rows);
      rows.forEach(id -> authorizer.check(READ.on(id)));
    });
    cases.put("listFilter", () -> remit.listFilter(many, READ.below("/ws/1")));
    cases.put("searchFilter", () -> remit.searchFilter(many, READ.below("/ws/1"), Support.QDRANT));
    cases.put("listPage", () -> remit.listPage(ANNA, READ.below("/ws/1"), page));
    cases.put("listPage, with a search", () -> remit.listPage(ANNA, READ.below("/ws/1"), search, size, 0));
    cases.put("who", () -> remit.who(Check.of("read", "/shared/" + size)));
    cases.put("transaction", () -> {
      Transaction grants = remit.transaction();
      paths.forEach(path -> grants.add(Changes.grantPermission("ben", "read", path)));
      grants.commit();
    });
    for (SqlDialect dialect : SqlDialect.values()) {
      cases.put("render for " + dialect, () -> dialect.render(tree, dialect::column));
    }
    return cases;
  }

  private static Expression leaf(Operator operator, String name, List<String> values) {
    Column column = Column.newBuilder().setName(name).setType(ColumnType.TEXT).build();
    return Expression.newBuilder().setOperator(operator).addColumns(column).addAllValues(values).build();
  }

  private static Authorizer authorizer(Remit remit) {
    return authorizer(remit, 1);
  }

  /** Leaves out the database, whose driver would hide the growth. Each query finds the next tenant up to date. */
  private static Authorizer authorizer(Remit remit, int firstTenant) {
    var tenant = new AtomicInteger(firstTenant);
    Database upToDate = query -> "{\"token\":\"" + remit.token() + "\",\"scope\":\"/ws/" + tenant.getAndIncrement()
        + "\",\"horizon\":\"{}\",\"pending\":false,\"revoking\":false,\"recent\":false}";
    return remit.authorizer(ANNA, upToDate).build();
  }

  private static void compare(String name, Runnable usual, Runnable large) {
    double[] millis = new double[ROUNDS];
    double[] ratios = new double[ROUNDS];
    for (int round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
      int place = Math.max(round, 0);
      millis[place] = millisOf(usual, 10);
      ratios[place] = millisOf(large, 1) / millis[place];
    }
    Arrays.sort(millis);
    Arrays.sort(ratios);
    System.out.printf("%-46s %6.2f ms for %d, and %4.1f times that%n", name, millis[ROUNDS / 2], USUAL_SIZE, ratios[ROUNDS / 2]);
  }

  private static double millisOf(Runnable work, int calls) {
    long began = ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
    for (int i = 0; i < calls; i++) {
      work.run();
    }
    return (ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() - began) / 1e6 / calls;
  }
}
