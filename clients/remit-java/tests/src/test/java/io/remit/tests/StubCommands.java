package io.remit.tests;

import access.v1.AccessServiceGrpc;
import access.v1.AccessServiceOuterClass.DescribePrincipalsRequest;
import access.v1.AccessServiceOuterClass.DescribeResourcesRequest;
import access.v1.AccessServiceOuterClass.ListLinksRequest;
import access.v1.AccessServiceOuterClass.ListResourceStopsRequest;
import access.v1.AccessServiceOuterClass.ListResourcesRequest;
import access.v1.AccessServiceOuterClass.ListResourcesResponse;
import access.v1.AccessServiceOuterClass.ListScopedGroupsRequest;
import access.v1.AccessServiceOuterClass.ListScopedRolesRequest;
import com.google.common.collect.Lists;
import com.google.protobuf.Message;
import io.grpc.Channel;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import permio.history.v1.HistoryServiceGrpc;
import permio.history.v1.HistoryServiceOuterClass.ListTenantEventsRequest;
import permio.history.v1.HistoryServiceOuterClass.PollEventsRequest;
import permio.history.v1.HistoryServiceOuterClass.PollEventsResponse;
import permio.history.v1.HistoryServiceOuterClass.PollTenantEventsRequest;
import permio.history.v1.HistoryServiceOuterClass.TenantEvent;
import permio.pagination.PaginationOuterClass.PaginationResponse;
import permio.permissions.v1.Permissions.Link;

/** The puppet's commands for which the client has no method. They use the generated stubs on its channel, as an application would. */
record StubCommands(Channel channel, Command c) {
  Object run() {
    var access = AccessServiceGrpc.newBlockingStub(channel);
    var history = HistoryServiceGrpc.newBlockingStub(channel);
    Stream<?> results = switch (c.text("op")) {
      case "where" -> covered(pages(access::listResources, c.into(ListResourcesRequest.newBuilder())
          .addAllParents(c.resource("").parents()).setAcceptClosedResources(true).setAcceptPagedClosedResources(true).build()).toList());
      case "scoped_roles" -> pages(access::listScopedRoles, c.into(ListScopedRolesRequest.newBuilder()).build())
          .flatMap(page -> page.getRolesList().stream())
          .map(role -> scoped(role.getName(), role.getScope(), Map.of("description", role.getDescription(),
              "roles", role.getIncludedRoles().getRolesList(),
              "permissions", role.getPermissionsList().stream().map(p -> p.getName())
                  .filter(name -> !role.getIncludedRoles().getPermissionsList().contains(name)).toList())));
      case "scoped_groups" -> pages(access::listScopedGroups, c.into(ListScopedGroupsRequest.newBuilder()).build())
          .flatMap(page -> page.getGroupsList().stream())
          .map(group -> scoped(group.getName(), group.getScope(), Map.of("description", group.getDescription())));
      case "describe_resources" -> Lists.partition(c.<String>list("resources"), 100).stream()
          .map(some -> access.describeResources(DescribeResourcesRequest.newBuilder().addAllResourceUris(some).build()))
          .flatMap(response -> response.getResourcesList().stream())
          .map(r -> Stream.<Object>concat(Stream.of(r.getResourceUri(), r.getDisplayName(), r.getParentUrisList(), r.getClosed()),
              r.getLimitedLinksList().stream().map(LinkLines::of)).toList());
      case "describe_principals" -> Lists.partition(c.<String>list("names"), 500).stream()
          .map(some -> access.describePrincipals(DescribePrincipalsRequest.newBuilder().addAllPrincipalIds(some).build()))
          .flatMap(response -> response.getPrincipalsList().stream())
          .map(p -> List.of(p.getPrincipalId(), p.getDisplayName()));
      case "linked_children" -> pages(access::listLinks, c.into(ListLinksRequest.newBuilder()).setChildren(true).build())
          .flatMap(page -> page.getLinksList().stream()).map(Link::getResourceUri);
      case "links_from", "links_to" ->
          pages(access::listLinks, c.into(ListLinksRequest.newBuilder()).setChildren(c.text("op").equals("links_to")).build())
              .flatMap(page -> Stream.concat(page.getLinksList().stream(), page.getLimitedLinksList().stream()))
              .sorted(LinkLines.ORDER).map(LinkLines::of);
      case "stop_on_resource" -> access.stopOnResource(c.each("changes").get(0).change("stop_on_resource").getStopOnResource())
          .getRemainingList().stream().map(left -> List.of(left.getResourceUri(), left.getPermissionsList()));
      case "resource_stops" -> pages(access::listResourceStops, c.into(ListResourceStopsRequest.newBuilder()).build())
          .flatMap(page -> page.getStopsList().stream())
          .map(stop -> List.of(stop.getPrincipalId(), stop.getResourceUri(), stop.getPermissionsList()));
      case "tenant_history" ->
          pages(history::listTenantEvents, c.into(ListTenantEventsRequest.newBuilder()).setTenant(c.text("scope")).build())
              .flatMap(page -> lines(page.getEventsList()));
      case "watch_tenant_history" -> {
        var poll = PollTenantEventsRequest.newBuilder().setAfter(c.text("token")).setFromOldest(!c.has("token"));
        poll = c.text("scope").contains("*") ? poll.setTenantPattern(c.text("scope")) : poll.setTenant(c.text("scope"));
        yield lines(history.pollTenantEvents(poll.build()).getEventsList());
      }
      case "watch" -> {
        var reasons = new ArrayList<String>();
        var poll = c.into(PollEventsRequest.newBuilder()).setAfter(c.text("token"));
        while (!reasons.contains(c.text("reason"))) {
          PollEventsResponse response = history.withDeadlineAfter(1, TimeUnit.HOURS).pollEvents(poll.build());
          response.getEventsList().forEach(event -> reasons.add(event.getReason()));
          poll.setAfter(response.getToken());
        }
        yield reasons.stream();
      }
      default -> throw new IllegalArgumentException("there is no command " + c.text("op"));
    };
    return results.toList();
  }

  @SuppressWarnings("unchecked")
  private static <Q extends Message, A extends Message> Stream<A> pages(Function<Q, A> call, Q request) {
    return Stream.iterate(call.apply(request), Objects::nonNull, page -> {
      String cursor = ((PaginationResponse) page.getField(page.getDescriptorForType().findFieldByName("pagination"))).getNextCursor();
      var next = Command.parse(Map.of("pagination", Map.of("cursor", cursor, "limit", 100)), request.toBuilder());
      return cursor.isEmpty() ? null : call.apply((Q) next.build());
    });
  }

  private Stream<String> covered(List<ListResourcesResponse> pages) {
    return c.<String>list("resources").stream().filter(path -> {
      String nearest = pages.stream().flatMap(page -> page.getClosedResourcesList().stream())
          .filter(closed -> covers(closed, path)).max(Comparator.comparing(String::length)).orElse("");
      return pages.stream().flatMap(page -> page.getResourceUrisList().stream())
          .anyMatch(pattern -> covers(pattern, path) && (pattern + "/").startsWith(nearest + "/"));
    });
  }

  private static boolean covers(String pattern, String path) {
    return path.matches(Pattern.quote(pattern.equals("/") ? "" : pattern).replace("*", "\\E[^/]+\\Q") + "(/.*)?");
  }

  private static Map<String, Object> scoped(String name, String scope, Map<String, Object> optional) {
    var all = new HashMap<>(optional);
    all.values().removeAll(List.of("", List.of()));
    all.putAll(Map.of("name", name, "local_name", name.substring(0, name.length() - scope.length() - 1), "scope", scope));
    return all;
  }

  private static Stream<String> lines(List<TenantEvent> events) {
    return events.stream().flatMap(e -> e.getChangesList().stream().map(c -> String.join("|", e.getTenant(), e.getOnBehalfOf(),
        c.getAction().name(), c.getType().name(), c.getPrincipalId(), c.getRecord().getName(), c.getResourceUri(),
        c.getRecord().getParentUri()) + LinkLines.limitsOf(c)));
  }
}
