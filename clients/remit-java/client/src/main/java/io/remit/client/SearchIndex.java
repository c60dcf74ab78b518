package io.remit.client;

import static java.util.Objects.requireNonNull;

import java.util.Map;

/**
 * Describes an index that has a type's columns as fields of its documents.
 *
 * @param store {@code opensearch} or {@code qdrant}
 * @param fields the field of each column that has another name in the index, such as {@code metadata.page_id} for {@code id}
 */
public record SearchIndex(String store, Map<String, String> fields) {
  /** Copies the fields. */
  public SearchIndex {
    requireNonNull(store, "store");
    fields = Map.copyOf(fields);
  }

  /** Describes an index whose fields have the names of the columns. */
  public SearchIndex(String store) {
    this(store, Map.of());
  }
}
