package io.remit.tests;

import access.v1.AccessServiceOuterClass.Expression;
import access.v1.AccessServiceOuterClass.GetListFilterRequest;
import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.ToNumberPolicy;
import io.remit.client.Listing;
import io.remit.client.RemitException;
import io.remit.client.ResourceType;
import io.remit.client.Search;
import io.remit.client.SearchIndex;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;

final class Support {
  static final String FILES = "../../testdata/generated/";
  static final String POLICY = FILES + "policy.yaml";
  static final String MAPPING = FILES + "mapping.yaml";
  static final SearchIndex QDRANT = new SearchIndex("qdrant");
  static final Gson JSON = new GsonBuilder().setObjectToNumberStrategy(ToNumberPolicy.LONG_OR_DOUBLE).create();

  private Support() {}

  record PlainIssue(Long getWorkspaceId, Long getId, String getTeamId, Boolean getConfidential, Long getReporterId)
      implements Types.IssueRow {}

  static PlainIssue issue(long workspace, long id) {
    return new PlainIssue(workspace, id, "a", false, null);
  }

  /** Returns a search that finds one issue. */
  static Search<Long, Long, PlainIssue> searchFor(PlainIssue issue) {
    return new Search<>(QDRANT, (filter, limit) -> List.of(issue.getId()), id -> id, ids -> Map.of(issue.getId(), issue));
  }

  /** Returns the error's reason, or else the result. */
  static Object reasonOf(Supplier<?> call) {
    try {
      return call.get();
    } catch (RemitException e) {
      return e.reason();
    }
  }

  /** Returns the list that a request describes, for rows that are maps with some columns. */
  static Listing<Map<String, Object>> listing(GetListFilterRequest request, Collection<String> columns) {
    var type = ResourceType.<Map<String, Object>>builder("row", request.getResourceTemplate()).permission(request.getPermission());
    request.getParentTemplatesList().forEach(link -> type.link(link.getResourceUri(), link.getParentUri()));
    request.getValueTemplatesMap().forEach(type::value);
    request.getValuesMap().keySet().forEach(name -> type.requestValue(name, "text"));
    columns.forEach(name -> type.column(name, row -> row.get(name)));
    var listing = type.build().permission(request.getPermission()).below(request.getBelow().isEmpty() ? "/" : request.getBelow());
    for (var value : request.getValuesMap().entrySet()) {
      listing = listing.withValue(value.getKey(), value.getValue());
    }
    for (var fixed : request.getFixedColumnsMap().entrySet()) {
      listing = listing.withFixed(fixed.getKey(), fixed.getValue());
    }
    return listing.withMaxValues(request.getMaxValues());
  }

  static Stream<Expression> walk(Expression tree) {
    return Stream.concat(Stream.of(tree), tree.getOperandsList().stream().flatMap(Support::walk));
  }
}
