package io.remit.spring.jpa;

import static java.util.Objects.requireNonNull;

import io.remit.spring.jpa.GivenValue.InParent;
import io.remit.spring.jpa.GivenValue.Known;
import jakarta.persistence.EntityManager;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Resolves the given values of some rows. It makes one query for each column that is in a parent, for all rows at once. */
final class ParentValues {
  private record Source(String column, String key, AttributePath rest) {
    Source(String column, InParent wanted) {
      this(column, wanted.key(), wanted.rest());
    }
  }

  private final EntityManager session;
  private final Map<String, BoundColumn> columns;
  private final List<Map<String, GivenValue>> rows;
  private final Map<Source, Map<Object, List<@Nullable Object>>> loaded = new HashMap<>();

  ParentValues(EntityManager session, Map<String, BoundColumn> columns, List<Map<String, GivenValue>> rows) {
    this.session = session;
    this.columns = columns;
    this.rows = rows;
  }

  /** Returns a value in the form that {@link BoundColumn#select} has. */
  @Nullable Object resolve(String column, GivenValue value) {
    if (value instanceof InParent wanted) {
      var parents = loaded.computeIfAbsent(new Source(column, wanted), source -> load(source, wanted.parent()));
      List<@Nullable Object> parent = parents.get(wanted.id());
      return parent == null ? resolve(column, wanted.otherwise()) : parent.get(0);
    }
    return requireNonNull(columns.get(column)).asSelected(((Known) value).attribute());
  }

  private Map<Object, List<@Nullable Object>> load(Source source, EntityTable parent) {
    var ids = new ArrayList<Object>();
    for (Map<String, GivenValue> row : rows) {
      for (GivenValue value = row.get(source.column); value instanceof InParent wanted; value = wanted.otherwise()) {
        if (new Source(source.column, wanted).equals(source)) {
          ids.add(wanted.id());
        }
      }
    }
    BoundColumn column = requireNonNull(columns.get(source.column));
    return parent.select(session, source.key, ids, root -> List.of(column.select(source.rest, root, session.getCriteriaBuilder())));
  }
}
