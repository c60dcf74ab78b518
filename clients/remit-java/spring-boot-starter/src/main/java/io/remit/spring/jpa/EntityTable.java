package io.remit.spring.jpa;

import static java.util.Objects.requireNonNull;

import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Tuple;
import jakarta.persistence.criteria.CriteriaBuilder;
import jakarta.persistence.criteria.CriteriaQuery;
import jakarta.persistence.criteria.Path;
import jakarta.persistence.criteria.Root;
import jakarta.persistence.criteria.Selection;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import org.hibernate.Hibernate;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.metamodel.mapping.BasicEntityIdentifierMapping;
import org.hibernate.metamodel.mapping.EntityIdentifierMapping;
import org.hibernate.metamodel.mapping.EntityMappingType;
import org.hibernate.metamodel.mapping.internal.ToOneAttributeMapping;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.proxy.HibernateProxy;
import org.jspecify.annotations.Nullable;
import org.springframework.core.convert.ConversionFailedException;
import org.springframework.core.convert.support.DefaultConversionService;

/** Identifies the rows of one entity, and selects them by their identifiers. */
record EntityTable(Sessions sessions, EntityPersister persister) {
  /** Stays far below the number of parameters that a database accepts. */
  private static final int BATCH_SIZE = 500;

  /** Returns none unless the factory is Hibernate's, and manages the class. */
  static Optional<EntityTable> of(EntityManagerFactory factory, Class<?> entity) {
    return Sessions.of(factory).flatMap(sessions -> {
      EntityPersister persister = sessions.hibernate().getMappingMetamodel().findEntityDescriptor(entity);
      return Optional.ofNullable(persister).map(found -> new EntityTable(sessions, found));
    });
  }

  EntityTable related(EntityMappingType entity) {
    return new EntityTable(sessions, entity.getEntityPersister());
  }

  /** Returns the identifier by which Hibernate refers to an object. For a proxy or a managed entity, that need not be its attribute. */
  @Nullable Object identify(Object entity) {
    if (entity instanceof HibernateProxy proxy) {
      return proxy.getHibernateLazyInitializer().getInternalIdentifier();
    }
    Optional<SessionImplementor> owner = sessions.current().filter(session -> session.contains(entity));
    return owner.isPresent() ? owner.get().getIdentifier(entity) : persister.getIdentifierMapping().getIdentifier(entity);
  }

  /**
   * Returns the identifiers of all rows that an object stands for, starting with that of {@link #identify}. A request can overwrite the
   * attribute, so that the object has the content of one row, and saving it overwrites another.
   */
  List<Object> identifiers(Object entity) {
    var all = new ArrayList<@Nullable Object>();
    all.add(identify(entity));
    if (Hibernate.isInitialized(entity) && !awaitsInsert(entity)) {
      Object target = Hibernate.unproxy(entity);
      all.add(persister.getIdentifierMapping().getIdentifier(target));
      all.add(LoadedIdentifiers.of(target));
    }
    return all.stream().filter(Objects::nonNull).distinct().toList();
  }

  boolean isManaged(Object entity) {
    return Hibernate.isInitialized(entity) && sessions.current().filter(session -> session.contains(entity)).isPresent();
  }

  /** Reports whether the current session has persisted an object, but not yet inserted it. */
  boolean awaitsInsert(Object entity) {
    if (!isManaged(entity)) {
      return false;
    }
    EntityEntry entry = sessions.current().orElseThrow().getPersistenceContextInternal().getEntry(Hibernate.unproxy(entity));
    return entry != null && !entry.isExistsInDatabase();
  }

  /** Returns what an attribute's value puts into its column: for a parent, that is its identifier. */
  @Nullable Object keyOf(OwnAttribute attribute, @Nullable Object value) {
    if (value != null && attribute.part() instanceof ToOneAttributeMapping association) {
      return related(association.getEntityMappingType()).identify(value);
    }
    return value;
  }

  /** Returns the object that the current session has for an identifier, without a query. */
  Optional<Object> managed(Object id) {
    return sessions.current()
        .map(session -> session.getPersistenceContextInternal().getEntity(session.generateEntityKey(id, persister)))
        .filter(persister.getMappedClass()::isInstance);
  }

  /** Returns null for a value that no identifier can have, such as letters for a number. */
  @Nullable Object toIdentifier(Object value) {
    if (value instanceof String text && text.contains("\0")) { // PostgreSQL would abort the transaction
      return null;
    }
    try {
      return DefaultConversionService.getSharedInstance().convert(value, persister.getIdentifierType().getReturnedClass());
    } catch (ConversionFailedException malformed) {
      return null;
    }
  }

  /** Returns the selected values of each row that exists, by the identifier that was asked for. */
  Map<Object, List<@Nullable Object>> select(EntityManager session, Collection<Object> ids, Function<Root<?>, List<Selection<?>>> columns) {
    return select(session, identifierName(), ids, columns);
  }

  /** Identifies the rows by any unique attribute. */
  Map<Object, List<@Nullable Object>> select(
      EntityManager session, String key, Collection<Object> ids, Function<Root<?>, List<Selection<?>>> columns) {
    List<Object> distinct = List.copyOf(new LinkedHashSet<>(ids));
    var found = new HashMap<Object, List<@Nullable Object>>();
    for (int first = 0; first < distinct.size(); first += BATCH_SIZE) {
      List<Object> batch = distinct.subList(first, Math.min(first + BATCH_SIZE, distinct.size()));
      for (Tuple row : query(session, key, batch, columns)) {
        found.put(batch.size() == 1 ? batch.get(0) : requireNonNull(row.get(0)), valuesOf(row));
      }
      // The database can match an identifier that Java does not call equal, such as one in another case.
      for (Object id : batch) {
        if (batch.size() > 1 && !found.containsKey(id)) {
          query(session, key, List.of(id), columns).forEach(row -> found.put(id, valuesOf(row)));
        }
      }
    }
    return found;
  }

  /** Returns HQL for {@link #selectOne}, or null if the entity has no single attribute as its identifier. */
  @Nullable String queryForOne(List<AttributePath> paths) {
    if (paths.isEmpty() || !(persister.getIdentifierMapping() instanceof BasicEntityIdentifierMapping)) {
      return null;
    }
    String id = "e." + identifierName();
    var joins = new ArrayList<String>();
    var selected = new StringBuilder(id);
    paths.forEach(path -> selected.append(", ").append(path.inHql("e", joins)));
    // With JPA compliance, Hibernate rejects the name of the class.
    String name = sessions.hibernate().getMetamodel().entity(persister.getMappedClass()).getName();
    return "select " + selected + " from " + name + " e" + String.join("", joins) + " where " + id + " = :id";
  }

  /** Is like {@link #select}. Hibernate translates HQL only once, but a criteria query each time. */
  Map<Object, List<@Nullable Object>> selectOne(EntityManager session, String hql, Object id) {
    var found = new HashMap<Object, List<@Nullable Object>>();
    for (Object[] row : session.createQuery(hql, Object[].class).setParameter("id", id).getResultList()) {
      found.put(id, new ArrayList<@Nullable Object>(Arrays.asList(row).subList(1, row.length)));
    }
    return found;
  }

  String identifierName() {
    String name = persister.getIdentifierPropertyName();
    return name == null ? EntityIdentifierMapping.ID_ROLE_NAME : name;
  }

  @SuppressWarnings("deprecation") // JPA 3.1 has no replacement for multiselect on a tuple that both versions of Hibernate accept
  private List<Tuple> query(EntityManager session, String key, List<Object> ids, Function<Root<?>, List<Selection<?>>> columns) {
    CriteriaBuilder criteria = session.getCriteriaBuilder();
    CriteriaQuery<Tuple> query = criteria.createTupleQuery();
    Root<?> root = query.from(persister.getMappedClass());
    Path<Object> id = root.get(key);
    var selections = new ArrayList<Selection<?>>();
    selections.add(id);
    selections.addAll(columns.apply(root));
    return session.createQuery(query.multiselect(selections).where(id.in(ids))).getResultList();
  }

  private static List<@Nullable Object> valuesOf(Tuple row) {
    var values = new ArrayList<@Nullable Object>();
    for (int i = 1; i < row.getElements().size(); i++) {
      values.add(row.get(i));
    }
    return values;
  }
}
