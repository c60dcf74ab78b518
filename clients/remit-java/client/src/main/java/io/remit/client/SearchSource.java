package io.remit.client;

import access.v1.AccessServiceOuterClass.GetListFilterResponse;
import com.google.common.collect.Lists;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Repeats a search with a growing limit. An approximate search can then reorder its hits, so the results are always those of the latest
 * search alone. Only the decisions for the keys carry over.
 */
final class SearchSource<R, H, K, T extends R> implements Pager.Source<R> {
  /** The most that OpenSearch returns by default. */
  private static final int MAX_HITS = 10_000;

  private final Search<H, K, T> search;
  private final int offset;
  private final int wanted;
  private final Set<K> verified = new HashSet<>();
  private final Map<K, T> allowedRows = new HashMap<>();
  /** From the best hit on. */
  private final List<SearchResult<H, T>> results = new ArrayList<>();

  SearchSource(Search<H, K, T> search, int size, int offset) {
    if (size < 1 || offset < 0 || offset > MAX_HITS - size) {
      throw RemitException.invalid("INCOMPLETE_REQUEST",
          "invalid size " + size + " or offset " + offset + ": expected at least 1 and 0, and a sum of at most " + MAX_HITS);
    }
    this.search = search;
    this.offset = offset;
    this.wanted = offset + size;
  }

  @Override
  public boolean scan(Pager<R> pager, GetListFilterResponse response, int maxHidden) {
    SearchFilter filter = SearchFilter.of(response);
    boolean isCandidates = response.getTooLarge();
    int limit = isCandidates ? Math.min(MAX_HITS, 2 * wanted) : wanted;
    int previousHits = 0;
    while (true) {
      int hits = find(pager, filter, limit);
      int allowed = results.size();
      // Otherwise, a short list does not prove the end: an approximate search can find more with a larger limit.
      boolean isLastList = limit == MAX_HITS || (!isCandidates && allowed == hits);
      boolean hasEnded = hits <= previousHits || (hits < limit && isLastList);
      if (allowed >= wanted) {
        return true;
      }
      if (hasEnded) {
        // The search may have a limit of its own, as a hybrid query does. An exact filter then finds more.
        boolean mayFindMore = isCandidates && hits >= wanted && maxHidden < Pager.MAX_HIDDEN_ROWS;
        return !mayFindMore;
      }
      if (limit == MAX_HITS && isCandidates) {
        return false;
      }
      if (limit == MAX_HITS) { // a larger cap would give the same filter
        throw Pager.incomplete("the page is not full after " + MAX_HITS + " hits, because the index is stale or the search ignores its "
            + "filter: reindex the rows that have changed, and apply the filter");
      }
      previousHits = hits;
      limit = Math.min(MAX_HITS, Math.max(2 * limit, 2 * wanted * hits / (allowed + 1)));
      if (isCandidates && limit > wanted + maxHidden) { // a larger filter is cheaper
        return false;
      }
    }
  }

  @Override
  public String whyIncomplete() {
    return "the list filter is too large, and the page is not full after " + MAX_HITS + " hits: "
        + "fix a column, or narrow the search or its subtree";
  }

  List<SearchResult<H, T>> page() {
    return results.stream().limit(wanted).skip(offset).toList();
  }

  /** Runs the search, replaces the results with its allowed hits, and returns the number of all hits. */
  private int find(Pager<R> pager, SearchFilter filter, int limit) {
    List<H> hits = search.finder.find(filter, limit).stream().limit(limit).toList();
    var keys = new ArrayList<@Nullable K>();
    var newKeys = new ArrayList<K>();
    for (H hit : hits) {
      K key = search.key.apply(hit);
      keys.add(key);
      if (key != null && !verified.contains(key)) {
        verified.add(key);
        newKeys.add(key);
      }
    }
    for (List<K> batch : Lists.partition(newKeys, Pager.MAX_BATCH)) {
      List<Map.Entry<K, T>> rows = List.copyOf(search.load(batch).entrySet());
      pager.allowed(rows, Map.Entry::getValue).forEach(row -> allowedRows.put(row.getKey(), row.getValue()));
    }
    results.clear();
    for (int i = 0; i < hits.size(); i++) {
      T row = allowedRows.get(keys.get(i));
      if (row != null) {
        results.add(new SearchResult<>(hits.get(i), row));
      }
    }
    return hits.size();
  }
}
