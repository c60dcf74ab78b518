package io.remit.client;

import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One page of a list, for {@link Remit#listPage}.
 *
 * @param <R> the resource type's rows
 * @param <T> your rows
 * @param <C> a cursor, such as an ID or a record of the sort keys, which must implement {@code equals}
 * @param size the number of rows
 * @param after the cursor of the previous page's last row, or null for the first page
 * @param cursor returns a row's cursor
 * @param query reads rows
 */
public record KeysetPage<R, T extends R, C>(int size, @Nullable C after, Function<T, C> cursor, Query<R, T, C> query) {
  /** Rejects an empty page. */
  public KeysetPage {
    if (size < 1) {
      throw RemitException.invalid("INCOMPLETE_REQUEST", "invalid page size " + size + ": expected at least 1");
    }
  }

  /** Your query. It can run several times, and its filter can select rows that are not allowed, so it must only return the rows. */
  @FunctionalInterface
  public interface Query<R, T, C> {
    /** Returns up to limit rows that match the filter and follow the cursor, in an order without ties. It must not use an offset. */
    List<T> rows(ListFilter<R> filter, @Nullable C after, int limit);
  }
}
