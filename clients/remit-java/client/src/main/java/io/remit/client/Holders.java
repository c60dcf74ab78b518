package io.remit.client;

import access.v1.AccessServiceGrpc;
import access.v1.AccessServiceOuterClass.Holder;
import access.v1.AccessServiceOuterClass.ListHoldersRequest;
import access.v1.AccessServiceOuterClass.ListHoldersResponse;
import io.grpc.Status.Code;
import java.util.List;
import java.util.TreeSet;

/** Reads who has access, and fails rather than return a list that is not exact. */
final class Holders {
  private static final int PAGE_SIZE = 1000;

  private Holders() {}

  static ListHoldersResponse read(Remit remit, Check check, String principalPrefix, List<WhoOption> options) {
    Resource resource = check.resource();
    var request = resource.addTo(ListHoldersRequest.newBuilder())
        .setProjectName(remit.project())
        .setPermission(check.permission)
        .setPrincipalPrefix(principalPrefix)
        .putAllValues(resource.values())
        .setExpandGroups(options.contains(WhoOption.EXPAND_GROUPS))
        .setIncludeConditional(options.contains(WhoOption.INCLUDE_CONDITIONAL));
    // The list is about one resource, so what is stopped or closed below it does not matter.
    request.setAcceptStops(true).setOmitStopsBelow(true).setAcceptClosedResources(true).setMaxClosedResources(1);
    List<ListHoldersResponse> pages = remit.read().pages(AccessServiceGrpc.getListHoldersMethod(), request.build(), PAGE_SIZE);
    if (pages.stream().anyMatch(page -> !page.getPrincipalPrefix().equals(principalPrefix))) {
      throw RemitException.olderNode();
    }
    ListHoldersResponse all = merge(pages);
    boolean hasStops = all.getHoldersList().stream().anyMatch(holder -> holder.getExceptionsCount() > 0 || holder.getMoreExceptions());
    if (hasStops && !options.contains(WhoOption.ACCEPT_STOPS)) {
      throw new RemitException(Code.FAILED_PRECONDITION, "STOPPED_RESOURCES",
          "a group or everyone has access, but some members are stopped: pass ACCEPT_STOPS, and read the exceptions of each holder");
    }
    if (all.getIncomplete() && !options.contains(WhoOption.ACCEPT_INCOMPLETE)) {
      throw new RemitException(Code.FAILED_PRECONDITION, "LIST_INCOMPLETE",
          "others may have access through groups whose members cannot be listed: pass ACCEPT_INCOMPLETE, and read the partial groups");
    }
    return all;
  }

  private static ListHoldersResponse merge(List<ListHoldersResponse> pages) {
    var all = pages.get(0).toBuilder().clearPagination().clearHolders().clearClosedResources().clearMoreClosedResources();
    var unresolved = new TreeSet<String>();
    var partial = new TreeSet<String>();
    for (ListHoldersResponse page : pages) {
      for (Holder holder : page.getHoldersList()) {
        var exceptions = holder.getExceptionsList().stream().filter(e -> e.getResourceUri().equals(holder.getResourceUri())).toList();
        all.addHolders(holder.toBuilder().clearExceptions().addAllExceptions(exceptions));
      }
      unresolved.addAll(page.getUnresolvedGroupsList());
      partial.addAll(page.getPartialGroupsList());
      all.setIncomplete(all.getIncomplete() || page.getIncomplete()).setRedacted(all.getRedacted() || page.getRedacted());
    }
    return all.clearUnresolvedGroups().addAllUnresolvedGroups(unresolved).clearPartialGroups().addAllPartialGroups(partial).build();
  }
}
