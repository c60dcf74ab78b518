package io.remit.client;

import static java.util.Objects.requireNonNull;

import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A search in an index, for {@link Remit#listPage(Subject, Listing, Search, int, int)}. It is immutable.
 *
 * @param <H> the hits
 * @param <K> the keys of your rows, which must implement {@code equals}
 * @param <T> your rows
 */
public final class Search<H, K, T> {
  /** Your search. It can run several times, and its hits can be of rows that are not allowed, so it must only return the hits. */
  @FunctionalInterface
  public interface Finder<H> {
    /** Returns the best hits that match the filter, up to limit. They are in order, and always start with the best. */
    List<H> find(SearchFilter filter, int limit);
  }

  final SearchIndex index;
  final Finder<H> finder;
  final Function<H, @Nullable K> key;
  private final Function<List<K>, Map<K, T>> loader;

  /**
   * Describes a search.
   *
   * @param index the index that find searches
   * @param find returns hits
   * @param key returns the key of a hit's row, or null to leave the hit out. Several hits, such as chunks, can have the same one
   * @param load returns the current rows of up to 1,000 keys, without those that are deleted. Read your database, never the index
   */
  public Search(SearchIndex index, Finder<H> find, Function<H, @Nullable K> key, Function<List<K>, Map<K, T>> load) {
    this.index = requireNonNull(index, "index");
    this.finder = requireNonNull(find, "find");
    this.key = requireNonNull(key, "key");
    this.loader = requireNonNull(load, "load");
  }

  /** Returns a search that converts each row after loading it. */
  public <U> Search<H, K, U> mapRows(Function<T, U> conversion) {
    return new Search<>(index, finder, key, keys -> {
      var converted = new LinkedHashMap<K, U>();
      load(keys).forEach((rowKey, row) -> converted.put(rowKey, conversion.apply(row)));
      return converted;
    });
  }

  /** Returns the rows that exist. */
  Map<K, T> load(List<K> keys) {
    Map<K, T> loaded = loader.apply(List.copyOf(keys));
    if (loaded == null) {
      throw RemitException.invalid("INVALID_ROW", "load returned null: expected a map from each key to its current row");
    }
    var rows = new LinkedHashMap<K, T>();
    var requested = new HashSet<K>(keys);
    loaded.forEach((rowKey, row) -> {
      if (!requested.contains(rowKey)) {
        throw RemitException.invalid("INVALID_ROW", "load returned the key " + describe(rowKey) + ", which was not requested: "
            + "key and load must use the same type and spelling, as in " + describe(keys.get(0)));
      }
      if (row != null) {
        rows.put(rowKey, row);
      }
    });
    return rows;
  }

  private static String describe(@Nullable Object key) {
    return key == null ? "null" : RemitException.quote(key) + " (" + key.getClass().getSimpleName() + ")";
  }
}
