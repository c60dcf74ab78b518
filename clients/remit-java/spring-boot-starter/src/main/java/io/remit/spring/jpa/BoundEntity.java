package io.remit.spring.jpa;

import static java.util.Objects.requireNonNull;

import access.v1.AccessServiceOuterClass.ColumnType;
import io.grpc.Status.Code;
import io.remit.client.RemitException;
import io.remit.client.ResourceType;
import io.remit.client.internal.RowReference;
import io.remit.client.internal.RowReference.States;
import io.remit.spring.jpa.GivenValue.InParent;
import io.remit.spring.jpa.GivenValue.Parents;
import jakarta.persistence.EntityManager;
import jakarta.persistence.criteria.Root;
import jakarta.persistence.criteria.Selection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.hibernate.Hibernate;
import org.hibernate.persister.entity.EntityPersister;
import org.jspecify.annotations.Nullable;

/** A validated {@link EntityBinding}. It loads a row's stored state with the expressions that lists compare, so the two agree. */
final class BoundEntity implements RowReference.Loader {
  /**
   * A row to check.
   *
   * @param ids those of {@link EntityTable#identifiers}, or none if no stored row is to be read
   * @param given the object's columns, or null if it cannot differ from the stored row
   * @param mayBeNew whether the object counts without a stored row
   */
  private record Reference(BoundEntity loader, List<Object> ids, @Nullable Given given, boolean mayBeNew) implements RowReference {
    @Override
    public ResourceType<?> remitType() {
      return loader.type;
    }
  }

  /**
   * An object's values by column.
   *
   * @param fixed the columns that an update leaves as they are
   */
  private record Given(Map<String, GivenValue> withStoredParents, Map<String, GivenValue> withSavedParents, Set<String> fixed) {}

  private final EntityTable table;
  private final ResourceType<?> type;
  private final Map<String, BoundColumn> columns = new LinkedHashMap<>();
  /** Null if a column is selected as it is stored, or the identifier is composite. */
  private final @Nullable String queryForOne;

  BoundEntity(EntityTable table, ResourceType<?> type, Map<String, String> attributes) {
    this.table = table;
    this.type = type;
    type.columns().forEach((name, declared) -> {
      try {
        columns.put(name, bind(name, declared, attributes.get(name)));
      } catch (RemitException e) {
        String binding = table.persister().getMappedClass().getSimpleName() + " to the type " + type.name();
        throw new RemitException(e.code(), e.reason(), "cannot bind " + binding + ": " + e.getMessage(), e.metadata());
      }
    });
    boolean isPlain = columns.values().stream().noneMatch(BoundColumn::isStored);
    queryForOne = isPlain ? table.queryForOne(columns.values().stream().map(BoundColumn::path).toList()) : null;
    LoadedIdentifiers.track(table.persister());
  }

  private BoundColumn bind(String name, ColumnType declared, @Nullable String attribute) {
    EntityPersister entity = table.persister();
    AttributePath path = attribute == null ? AttributePath.infer(entity, name) : AttributePath.named(entity, attribute);
    if (path == null) {
      throw ColumnEncoding.unsupported(name, attribute == null
          ? "has no clear attribute: name one with column()"
          : "cannot be " + attribute + ": expected a basic attribute, such as team.id");
    }
    if (path.needsSubclassOf(entity)) {
      throw ColumnEncoding.unsupported(name, "has an attribute that only a subclass declares: bind that subclass");
    }
    OwnAttribute writer = path.own(entity).unusableWriter();
    if (writer != null) {
      throw ColumnEncoding.unsupported(name, "has a read-only attribute, and cannot be derived from " + writer.part().getPartName()
          + ", which writes it: name a path through that attribute with column()");
    }
    var encoding = new ColumnEncoding(name, declared, path.jdbcMapping(), path.rest() != null);
    return new BoundColumn(path, encoding.needsStoredValue(), encoding.ofAttribute());
  }

  Map<String, BoundColumn> columns() {
    return columns;
  }

  RowReference saved(Object entity) {
    List<Object> ids = table.identifiers(requireNonNull(entity, "the row is null"));
    if (ids.isEmpty()) { // often a request's fault
      String message = "the " + type.name() + " has no ID: for a new row, use onUnsaved";
      throw new RemitException(Code.INVALID_ARGUMENT, "INVALID_RESOURCE_URI", message);
    }
    Given given = Hibernate.isInitialized(entity) ? given(entity) : null;
    return new Reference(this, ids, given, table.awaitsInsert(entity));
  }

  RowReference unsaved(Object entity) {
    return new Reference(this, List.of(), given(requireNonNull(entity, "the row is null")), true);
  }

  /** The current session can have changed the row, or not yet have inserted it. */
  RowReference byId(Object value) {
    Object id = table.toIdentifier(value);
    if (id == null) {
      return new Reference(this, List.of(), null, false);
    }
    return table.managed(id).map(this::saved).orElseGet(() -> new Reference(this, List.of(id), null, false));
  }

  private Given given(Object entity) {
    Object target = Hibernate.unproxy(entity);
    var given = new Given(new HashMap<>(), new HashMap<>(), new HashSet<>());
    columns.forEach((name, column) -> {
      given.withStoredParents.put(name, GivenValue.read(table, target, column.path(), Parents.STORED));
      given.withSavedParents.put(name, GivenValue.read(table, target, column.path(), Parents.SAVED));
      if (!column.path().own(table.persister()).writer(target).isUpdatable()) {
        given.fixed.add(name);
      }
    });
    return given;
  }

  @Override
  public List<States> load(List<RowReference> references) {
    List<Reference> rows = references.stream().map(Reference.class::cast).toList();
    List<Object> ids = rows.stream().flatMap(row -> row.ids.stream()).toList();
    var givenValues = new ArrayList<Map<String, GivenValue>>();
    for (Reference row : rows) {
      if (row.given != null) {
        givenValues.add(row.given.withStoredParents);
        givenValues.add(row.given.withSavedParents);
      }
    }
    return table.sessions().read(session -> {
      Map<Object, List<@Nullable Object>> stored = queryForOne != null && ids.size() == 1
          ? table.selectOne(session, queryForOne, ids.get(0))
          : table.select(session, ids, root -> selections(root, session));
      var parents = new ParentValues(session, columns, givenValues);
      return rows.stream().map(row -> statesOf(row, stored, parents)).toList();
    });
  }

  private List<Selection<?>> selections(Root<?> root, EntityManager session) {
    var all = new ArrayList<Selection<?>>();
    columns.values().forEach(column -> all.add(column.select(column.path(), root, session.getCriteriaBuilder())));
    return all;
  }

  private States statesOf(Reference row, Map<Object, List<@Nullable Object>> storedRows, ParentValues parents) {
    List<@Nullable Object> stored = row.ids.isEmpty() ? null : storedRows.get(row.ids.get(0));
    if (stored == null && !row.mayBeNew) {
      return States.NONE;
    }
    var states = new LinkedHashSet<Map<String, Object>>();
    row.ids.stream().map(storedRows::get).filter(Objects::nonNull).map(this::byName).forEach(states::add);
    if (row.given != null) {
      // Saving it can store a mix of the object and the row, which may be denied although each of them is allowed.
      states.add(byName(changed(row.given.withStoredParents, row.given.fixed, stored, parents)));
      states.add(byName(changed(row.given.withSavedParents, Set.of(), stored, parents)));
    }
    return new States(List.copyOf(states));
  }

  private List<@Nullable Object> changed(
      Map<String, GivenValue> given, Set<String> fixed, @Nullable List<@Nullable Object> stored, ParentValues parents) {
    var values = new ArrayList<@Nullable Object>();
    columns.forEach((name, column) -> {
      GivenValue wanted = requireNonNull(given.get(name));
      Object before = stored == null ? null : stored.get(values.size());
      boolean hasSameParent = wanted instanceof InParent parent && parent.isIdentifier(before); // saves the query for it
      if (stored != null && (fixed.contains(name) || hasSameParent)) {
        values.add(before);
        return;
      }
      Object value = parents.resolve(name, wanted);
      values.add(stored != null && column.isUnchanged(value, before) ? before : value);
    });
    return values;
  }

  private Map<String, Object> byName(List<@Nullable Object> values) {
    var named = new HashMap<String, Object>();
    var remaining = values.iterator();
    for (String name : columns.keySet()) {
      Object value = remaining.next();
      if (value != null) {
        named.put(name, BoundColumn.forCheck(value));
      }
    }
    return named;
  }
}
