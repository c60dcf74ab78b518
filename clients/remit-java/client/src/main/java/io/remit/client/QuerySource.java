package io.remit.client;

import access.v1.AccessServiceOuterClass.GetListFilterResponse;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Reads the rows of a page with a cursor. */
final class QuerySource<R, T extends R, C> implements Pager.Source<R> {
  private final Listing<R> listing;
  private final KeysetPage<R, T, C> page;
  private final List<T> rows = new ArrayList<>();
  private final Set<@Nullable C> seen = new HashSet<>();
  private @Nullable C after;
  private int hidden;

  QuerySource(Listing<R> listing, KeysetPage<R, T, C> page) {
    this.listing = listing;
    this.page = page;
    after = page.after();
    seen.add(after);
  }

  /** It checks the rows of an exact filter too, in case the query misapplies it. */
  @Override
  public boolean scan(Pager<R> pager, GetListFilterResponse response, int maxHidden) {
    ListFilter<R> filter = listing.filterOf(response);
    boolean isCandidates = response.getTooLarge();
    while (hidden < maxHidden) {
      boolean isFirst = hidden + rows.size() == 0;
      int missing = page.size() - rows.size();
      int limit = (int) Math.min(Pager.MAX_BATCH, isCandidates ? 2L * missing + hidden : missing);
      List<T> batch = read(filter, limit);
      List<T> allowed = pager.allowed(batch, row -> row);
      hidden += batch.size() - allowed.size();
      allowed.stream().limit(missing).forEach(rows::add);
      // Otherwise, a short batch does not prove the end: the query can have a limit of its own.
      if (batch.isEmpty() || rows.size() == page.size() || (!isCandidates && batch.size() < limit && allowed.size() == batch.size())) {
        return true;
      }
      if (isFirst && isCandidates && hidden > 0 && page.size() - rows.size() > 2L * maxHidden * (rows.size() + 1) / hidden) {
        break; // at this rate, a larger filter is cheaper
      }
    }
    return false;
  }

  @Override
  public String whyIncomplete() {
    return "the list filter is too large, and the page is not full after " + hidden
        + " rows that are not allowed: fix a column, or narrow the query";
  }

  List<T> rows() {
    return rows;
  }

  private List<T> read(ListFilter<R> filter, int limit) {
    List<T> batch = page.query().rows(filter, after, limit).stream().limit(limit).toList();
    for (T row : batch) {
      after = page.cursor().apply(row);
      if (!seen.add(after)) {
        throw RemitException.invalid("CURSOR_IGNORED", "the query returned the cursor " + RemitException.quote(after)
            + " again: return only the rows that follow it, in an order without ties");
      }
    }
    return batch;
  }
}
