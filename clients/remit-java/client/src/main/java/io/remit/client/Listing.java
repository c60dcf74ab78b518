package io.remit.client;

import access.v1.AccessServiceGrpc;
import access.v1.AccessServiceOuterClass.Expression;
import access.v1.AccessServiceOuterClass.GetListFilterRequest;
import access.v1.AccessServiceOuterClass.GetListFilterResponse;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Describes the rows of a list. It is immutable, and starts with {@link Permission#below}.
 *
 * @param <R> the rows
 */
public final class Listing<R> {
  final Permission<R> permission;
  final GetListFilterRequest options;
  final RequestValues values;

  Listing(Permission<R> permission, GetListFilterRequest options, RequestValues values) {
    this.permission = permission;
    this.options = options;
    this.values = values;
  }

  /** Returns a copy with a request value, like {@link Resource#withValue}. */
  public Listing<R> withValue(String name, @Nullable Object value) {
    return new Listing<>(permission, options, values.with(name, value));
  }

  /** Returns a copy with only the rows in which a column has a value, such as those of one folder. That keeps the filter small. */
  public Listing<R> withFixed(String column, Object value) {
    String text = value == null ? null : Kind.ANY.textOf(value);
    if (text == null) {
      String problem = value == null ? "is null: add IS NULL to your query instead" : Kind.ANY.mismatch(value);
      throw RemitException.invalid("INVALID_VALUE", "the fixed column " + column + " " + problem).with("name", column);
    }
    return new Listing<>(permission, options.toBuilder().putFixedColumns(column, text).build(), values);
  }

  /** Returns a copy whose filter fails quickly with {@code FILTER_TOO_LARGE} if it would have more values. Zero means no cap. */
  public Listing<R> withMaxValues(int cap) {
    return new Listing<>(permission, options.toBuilder().setMaxValues(cap).build(), values);
  }

  /** Returns a copy whose filter is rendered for a search index. */
  Listing<R> in(SearchIndex index) {
    var request = options.toBuilder();
    request.getSearchIndexBuilder().setStore(index.store()).putAllFields(index.fields());
    return new Listing<>(permission, request.build(), values);
  }

  boolean isSearch() {
    return options.hasSearchIndex();
  }

  /** Reports whether a row is on or below the path, and has the fixed values. */
  boolean contains(Function<String, @Nullable Object> row) {
    Templates templates = permission.type.templates;
    Map<String, String> texts = permission.type.read(row, /* isListed= */ true);
    String path = templates.fill(templates.path, texts);
    String below = options.getBelow();
    boolean isBelow = below.equals("/") || (path + "/").startsWith(below + "/");
    return isBelow && texts.entrySet().containsAll(options.getFixedColumnsMap().entrySet());
  }

  GetListFilterResponse fetch(Remit remit, Subject subject) {
    var request = subject.addTo(options.toBuilder().mergeFrom(permission.type.templates.source))
        .setProjectName(remit.project())
        .setPermission(permission.name())
        .putAllValues(values.addTo(Map.of()));
    GetListFilterResponse response = remit.read().send(AccessServiceGrpc.getGetListFilterMethod(), request.build());
    if (isSearch()) {
      requireSearchFilter(response);
    } else {
      requireTree(response);
    }
    return response;
  }

  private static void requireSearchFilter(GetListFilterResponse response) {
    if (response.getSearchFilter().isEmpty()) { // it has ignored the index
      throw RemitException.olderNode();
    }
    if (response.getTooLarge() && response.getSearchCandidates().isEmpty()) {
      throw RemitException.unexpected("it has no candidates");
    }
  }

  private void requireTree(GetListFilterResponse response) {
    if (response.getTooLarge() ? !response.hasCandidates() : !response.hasFilter()) {
      throw RemitException.unexpected("it has no filter");
    }
    if (options.getFixedColumnsCount() > 0 && !response.hasCandidates()) { // the filter is that of all rows
      throw RemitException.olderNode();
    }
  }

  /** Returns the candidates in place of a filter that is too large. They include rows that are not allowed. */
  ListFilter<R> filterOf(GetListFilterResponse response) {
    Expression tree = response.getTooLarge() ? response.getCandidates() : response.getFilter();
    return new ListFilter<>(tree, permission.type.columns(), response.getToken());
  }
}
