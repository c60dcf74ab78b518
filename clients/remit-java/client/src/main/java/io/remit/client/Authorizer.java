package io.remit.client;

import java.time.Duration;
import java.util.List;
import java.util.Set;

/**
 * Makes the checks of one request, as fresh as a database with a mapping. By default, it reflects every mapped revocation that was
 * committed before its first use, or else fails; docs/concepts/reliability.md lists the exceptions, such as options that accept stale data
 * and an undo that brings a record back. It remembers its decisions until {@link #refresh()}. It is thread-safe, but never share one
 * between requests.
 *
 * <p>Besides the client's errors, it fails with {@code RELAY_BEHIND} while a revocation may be undelivered, and with
 * {@code FRESHNESS_UNKNOWN} if the database cannot tell. Do not implement it: later releases can add methods.
 */
public interface Authorizer {
  /** Reports whether the user passes a check. */
  boolean check(Check check);

  /** Returns a decision for each check, with one call for up to 1,000 that it does not remember. */
  List<Boolean> checkMany(List<Check> checks);

  /** Throws {@link DeniedException} unless the user passes a check. In Spring, that is an {@code AccessDeniedException}. */
  void require(Check check);

  /** Is like {@link #check}, but also returns why. The API key needs the admin role {@code viewer}. */
  default ExplainedDecision explain(Check check) {
    return ExplainedDecision.unexplained(check(check));
  }

  /** Returns the user's permissions on each row, as for the buttons of a page. They are remit's, also in shadow mode. */
  <R> List<Set<Permission<R>>> permissions(ResourceType<R> type, List<? extends R> rows);

  /** Checks all of a type's permissions on some rows, so that those checks need no call. In shadow mode, it cannot fail. */
  <R> void prefetch(ResourceType<R> type, List<? extends R> rows);

  /** Returns a filter for the rows that checks allow, like {@link Remit#listFilter}. */
  <R> ListFilter<R> listFilter(Listing<R> listing);

  /** Returns the next allowed rows of your query, like {@link Remit#listPage}. */
  <R, T extends R, C> List<T> listPage(Listing<R> listing, KeysetPage<R, T, C> page);

  /** Is like {@link #listFilter}, for a search index. See {@link Remit#searchFilter}. */
  default SearchFilter searchFilter(Listing<?> listing, SearchIndex index) {
    throw new UnsupportedOperationException(getClass().getName() + " does not implement searchFilter");
  }

  /** Returns the best hits of a search whose current rows are allowed, like {@link Remit#listPage(Subject, Listing, Search, int, int)}. */
  default <R, H, K, T extends R> List<SearchResult<H, T>> listPage(Listing<R> listing, Search<H, K, T> search, int size, int offset) {
    throw new UnsupportedOperationException(getClass().getName() + " does not implement listPage for a search");
  }

  /** Returns a revision token for other reads about a tenant, such as {@link Remit#who}. It waits for the changes of all users. */
  String token(String tenant);

  /**
   * Returns the value for {@link Remit#withFreshMapping} in the reads that get a {@link #token}, and waits like that method. It is empty
   * if the authorizer makes no freshness query. Do not store it.
   */
  default String freshMapping(String tenant) {
    return "";
  }

  /** Forgets all decisions, so that its next use asks the database again. Call it after you commit a change of access. */
  void refresh();

  /** Refreshes, asks the database now, and reports whether remit has all of a tenant's changes. In shadow mode, it only forgets. */
  boolean refresh(String tenant);

  /** Returns the highest age that {@link AuthorizerBuilder#maxStaleness} has accepted since the last refresh, or else zero. */
  default Duration staleness() {
    return Duration.ZERO;
  }
}
