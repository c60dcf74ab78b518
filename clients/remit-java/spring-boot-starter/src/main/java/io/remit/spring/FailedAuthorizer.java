package io.remit.spring;

import io.remit.client.Authorizer;
import io.remit.client.Check;
import io.remit.client.KeysetPage;
import io.remit.client.ListFilter;
import io.remit.client.Listing;
import io.remit.client.Permission;
import io.remit.client.ResourceType;
import io.remit.client.Search;
import io.remit.client.SearchFilter;
import io.remit.client.SearchIndex;
import io.remit.client.SearchResult;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.Set;
import org.springframework.security.access.AccessDeniedException;

/** Stands in where a request has no subject, or its resolver or a customizer has failed. It throws, except where shadow mode must not. */
record FailedAuthorizer(RuntimeException failure, boolean isShadow) implements Authorizer {
  private static final Logger LOG = System.getLogger(FailedAuthorizer.class.getName());

  private void throwUnless(boolean isHarmless) {
    if (!isHarmless) {
      throw failure;
    }
    LOG.log(Level.WARNING, "a check in shadow mode failed: {0}", failure.toString());
  }

  @Override
  public boolean check(Check check) {
    return checkMany(List.of(check)).get(0);
  }

  @Override
  public List<Boolean> checkMany(List<Check> checks) {
    List<Boolean> expected = checks.stream().flatMap(check -> check.expected().stream()).toList();
    throwUnless(isShadow && expected.size() == checks.size());
    return expected;
  }

  @Override
  public void require(Check check) {
    if (!check(check)) {
      throw new AccessDeniedException("access denied");
    }
  }

  @Override
  public <R> List<Set<Permission<R>>> permissions(ResourceType<R> type, List<? extends R> rows) {
    throw failure;
  }

  @Override
  public <R> void prefetch(ResourceType<R> type, List<? extends R> rows) {
    throwUnless(isShadow);
  }

  @Override
  public <R> ListFilter<R> listFilter(Listing<R> listing) {
    throw failure;
  }

  @Override
  public <R, T extends R, C> List<T> listPage(Listing<R> listing, KeysetPage<R, T, C> page) {
    throw failure;
  }

  @Override
  public SearchFilter searchFilter(Listing<?> listing, SearchIndex index) {
    throw failure;
  }

  @Override
  public <R, H, K, T extends R> List<SearchResult<H, T>> listPage(Listing<R> listing, Search<H, K, T> search, int size, int offset) {
    throw failure;
  }

  @Override
  public String token(String tenant) {
    throw failure;
  }

  @Override
  public String freshMapping(String tenant) {
    throw failure;
  }

  @Override
  public void refresh() {}

  @Override
  public boolean refresh(String tenant) {
    throwUnless(isShadow);
    return true;
  }
}
