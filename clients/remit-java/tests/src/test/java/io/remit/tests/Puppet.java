package io.remit.tests;

import static java.nio.charset.StandardCharsets.UTF_8;

import access.v1.AccessServiceOuterClass.GetListFilterRequest;
import changes.v1.ChangesServiceOuterClass.Change;
import io.grpc.StatusRuntimeException;
import io.remit.client.Authorizer;
import io.remit.client.AuthorizerBuilder;
import io.remit.client.Check;
import io.remit.client.Database;
import io.remit.client.KeysetPage;
import io.remit.client.Listing;
import io.remit.client.Names;
import io.remit.client.Question;
import io.remit.client.Remit;
import io.remit.client.RemitBuilder;
import io.remit.client.RemitException;
import io.remit.client.Transaction;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.postgresql.ds.PGSimpleDataSource;

/** Lets scripts/tests/clients drive the client. */
public final class Puppet {
  private static Remit client;

  private Puppet() {}

  public static void main(String[] arguments) {
    var output = new PrintStream(System.out, true, UTF_8);
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    input.lines().map(Puppet::reply).map(Support.JSON::toJson).forEach(output::println);
  }

  private static Map<String, Object> reply(String line) {
    RemitException error;
    try {
      Command c = Command.of(line);
      if (c.has("settings")) {
        open(new Command(c.map("settings")));
        return Map.of();
      }
      Remit view = (c.has("consistent") ? client.consistent() : client).atLeast(c.text("token"));
      return Map.of("result", run(view.withFreshMapping(c.text("fresh_mapping")), c));
    } catch (RemitException e) {
      error = e;
    } catch (StatusRuntimeException e) {
      error = RemitException.from(e);
    }
    return Map.of("error",
        Map.of("code", error.code().value(), "reason", error.reason(), "message", error.getMessage(), "metadata", error.metadata()));
  }

  private static void open(Command s) {
    if (client != null) {
      client.close();
    }
    RemitBuilder builder = Remit.builder().addresses(s.list("addresses")).key(s.text("key")).project(s.text("project"));
    builder.caFile(s.has("ca") ? Path.of(s.text("ca")) : null);
    client = (s.has("timeout_ms") ? builder.timeout(Duration.ofMillis(s.number("timeout_ms"))) : builder).build();
  }

  private static Object run(Remit remit, Command c) {
    String op = c.text("op");
    List<String> resources = c.list("resources");
    return switch (op) {
      case "authorize" -> authorize(new Command(c.map("authorizer")), c);
      case "check" -> remit.check(c.subject(), c.check(c.text("resource")));
      case "check_many" ->
          remit.checkMany(c.each("questions").stream().map(q -> new Question(q.subject(), q.check(q.text("resource")))).toList());
      case "filter" -> {
        List<Boolean> allowed = remit.checkMany(c.subject(), resources.stream().map(c::check).toList());
        yield IntStream.range(0, resources.size()).filter(allowed::get).mapToObj(resources::get).toList();
      }
      case "list_filter" ->
          Support.walk(remit.listFilter(c.subject(), listing(c)).tree()).flatMap(node -> node.getValuesList().stream()).sorted().toList();
      case "list_page" -> {
        List<Map<String, Object>> rows = c.list("rows");
        yield remit.listPage(c.subject(), listing(c), new KeysetPage<>(c.number("size"), -1, rows::indexOf,
            (filter, after, limit) -> rows.subList(after + 1, rows.size()))).stream().map(rows::indexOf).toList();
      }
      case "apply", "grant", "revoke", "link", "unlink", "set_display_name", "set_principal_name", "start_on_resource",
          "update_permission_rules", "put_link", "delete_link" ->
          commit(remit, c, c.each("changes").stream().map(change -> change.change(change.text("kind"))));
      case "remove_principal", "remove_principal_from_resource", "remove_resource", "move_resource" ->
          commit(remit, c, Stream.of(c.change(op)));
      case "explain_links" -> LinkLines.of(remit.explain(c.subject(), c.check(c.text("resource"))));
      case "token" -> remit.token();
      case "resource" -> Names.path(c.list("names").toArray());
      case "scoped_name" -> Names.scoped(c.text("name"), c.text("scope"));
      default -> new StubCommands(remit.channel(), c).run();
    };
  }

  private static boolean authorize(Command settings, Command c) {
    AuthorizerBuilder builder = client.authorizerWithoutFreshness(c.subject());
    if (settings.has("database")) {
      var source = new PGSimpleDataSource();
      source.setUrl("jdbc:" + settings.text("database"));
      builder = client.authorizer(c.subject(), Database.of(source)).schema(settings.text("schema"));
    }
    Authorizer authorizer = builder.maxWait(Duration.ZERO).allowStale(settings.has("allow_stale")).build();
    Check check = c.check(c.text("resource"));
    return switch (settings.text("call")) {
      case "check" -> authorizer.check(check);
      case "explain" -> authorizer.explain(check).isAllowed();
      case "list_page" -> {
        var request = GetListFilterRequest.newBuilder().setPermission(c.text("permission"));
        var listing = Support.listing(request.setResourceTemplate(c.text("resource") + "/{id}").build(), List.of("id"));
        List<Map<String, Object>> rows = List.of(Map.of("id", "1"));
        yield !authorizer.listPage(listing, new KeysetPage<>(1, -1, rows::indexOf, (filter, after, limit) -> rows)).isEmpty();
      }
      default -> client.atLeast(authorizer.token("/")).withFreshMapping(authorizer.freshMapping("/")).who(check).getHoldersCount() > 0;
    };
  }

  private static Listing<Map<String, Object>> listing(Command c) {
    var request = c.into(GetListFilterRequest.newBuilder()).setResourceTemplate(c.text("resource"));
    request.addAllParentTemplates(c.resource("").parents());
    var listing = Support.listing(request.build(), c.each("rows").stream().flatMap(row -> row.fields().keySet().stream()).toList());
    for (var fixed : c.map("fixed").entrySet()) {
      listing = listing.withFixed(fixed.getKey(), fixed.getValue());
    }
    return listing;
  }

  private static String commit(Remit remit, Command c, Stream<Change> changes) {
    Transaction transaction = remit.transaction().add(changes.toArray(Change[]::new));
    if (c.has("request_id")) {
      transaction.requestId(c.text("request_id"));
    }
    if (c.has("everywhere")) {
      transaction.everywhere();
    }
    return transaction.because(c.text("reason")).onBehalfOf(c.text("on_behalf_of")).commit();
  }
}
