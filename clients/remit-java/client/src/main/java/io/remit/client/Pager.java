package io.remit.client;

import access.v1.AccessServiceOuterClass.GetListFilterResponse;
import io.grpc.Status.Code;
import io.remit.client.internal.RowReference;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Fills one page. It alternates between filters and checks with growing budgets, as clients/DESIGN.md explains. */
final class Pager<R, T extends R, C> {
  private static final int TOP_CAP = 256_000;
  private static final int VALUES_PER_CHECK = 8;
  private static final int MAX_HIDDEN_ROWS = 100_000;
  private static final int MAX_BATCH = 1000;

  private final Subject subject;
  private final Listing<R> listing;
  private final KeysetPage<R, T, C> page;
  private final List<T> rows = new ArrayList<>();
  private final Set<@Nullable C> seen = new HashSet<>();
  private @Nullable C after;
  private int hidden;

  Pager(Subject subject, Listing<R> listing, KeysetPage<R, T, C> page) {
    this.subject = subject;
    this.listing = listing;
    this.page = page;
    after = page.after();
    seen.add(after);
  }

  List<T> fill(Remit remit) {
    int lastCap = listing.options.getMaxValues() == 0 ? Integer.MAX_VALUE : listing.options.getMaxValues();
    for (int share : List.of(64, 16, 4, 1)) {
      int cap = share == 1 ? lastCap : Math.max(1, Math.min(lastCap, TOP_CAP) / share);
      int maxHidden = share == 1 ? MAX_HIDDEN_ROWS : Math.max(1, cap / VALUES_PER_CHECK);
      GetListFilterResponse response = listing.withMaxValues(cap).fetch(remit, subject);
      remit = remit.following(response.getToken());
      if (scan(remit, listing.filterOf(response), response.getTooLarge(), maxHidden)) {
        return rows;
      }
    }
    throw new RemitException(Code.RESOURCE_EXHAUSTED, "PAGE_INCOMPLETE", "the list filter is too large, and the page is not full after "
        + hidden + " rows that are not allowed: fix a column, or narrow the query");
  }

  /** Reports whether the page is complete. It checks the rows of an exact filter too, in case the query misapplies it. */
  private boolean scan(Remit remit, ListFilter<R> filter, boolean isCandidates, int maxHidden) {
    while (hidden < maxHidden) {
      boolean isFirst = hidden + rows.size() == 0;
      int missing = page.size() - rows.size();
      int limit = (int) Math.min(MAX_BATCH, isCandidates ? 2L * missing + hidden : missing);
      List<T> batch = read(filter, limit);
      List<T> allowed = allowed(remit, batch);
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

  private List<T> allowed(Remit remit, List<T> batch) {
    var asked = new ArrayList<T>();
    var checks = new ArrayList<Check>();
    for (T row : batch) {
      Check check = checkOf(row);
      if (check != null) {
        asked.add(row);
        checks.add(check);
      }
    }
    List<Boolean> decisions = remit.checkMany(subject, checks);
    return IntStream.range(0, asked.size()).filter(decisions::get).mapToObj(asked::get).toList();
  }

  private @Nullable Check checkOf(T row) {
    if (row instanceof RowReference) {
      return listing.permission.on(row).adding(state -> state.withRequestValues(own -> listing.values));
    }
    Resource resource = listing.permission.type.listed(row, listing.values);
    return resource == null ? null : Check.of(listing.permission.name(), resource);
  }
}
