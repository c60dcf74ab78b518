package io.remit.spring.jpa;

import io.remit.client.ResourceType;
import io.remit.client.Row;
import io.remit.client.internal.RowReference;
import io.remit.client.internal.RowStore;
import jakarta.persistence.EntityManagerFactory;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.hibernate.Hibernate;
import org.hibernate.proxy.HibernateProxy;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;

/** Recognizes the application's entities. */
final class Entities implements RowStore, SmartInitializingSingleton {
  private final ObjectProvider<EntityManagerFactory> factories;
  private final Map<Class<?>, List<EntityTable>> tables = new ConcurrentHashMap<>();

  Entities(ObjectProvider<EntityManagerFactory> factories) {
    this.factories = factories;
  }

  /** Tracks the entities with generated interfaces. A binding tracks its own. */
  @Override
  public void afterSingletonsInstantiated() {
    for (Sessions sessions : factories.stream().flatMap(factory -> Sessions.of(factory).stream()).toList()) {
      sessions.hibernate().getMappingMetamodel().forEachEntityDescriptor(entity -> {
        if (Row.class.isAssignableFrom(entity.getMappedJavaType().getJavaTypeClass())) {
          LoadedIdentifiers.track(entity);
        }
      });
    }
  }

  /** Among several factories, prefers the one that manages the object, then one with a transaction, and then the primary one. */
  private Optional<EntityTable> tableOf(Object row) {
    Class<?> type = row instanceof HibernateProxy proxy && !Hibernate.isInitialized(row)
        ? proxy.getHibernateLazyInitializer().getPersistentClass()
        : Hibernate.unproxy(row).getClass();
    List<EntityTable> candidates = tables.computeIfAbsent(type, this::tablesOf);
    return candidates.stream().filter(table -> table.isManaged(row)).findFirst()
        .or(() -> candidates.stream().filter(table -> table.sessions().isInTransaction()).findFirst())
        .or(() -> candidates.stream().findFirst());
  }

  private List<EntityTable> tablesOf(Class<?> entity) {
    Stream<EntityManagerFactory> primary = Stream.ofNullable(factories.getIfUnique());
    return Stream.concat(primary, factories.stream()).distinct().flatMap(factory -> EntityTable.of(factory, entity).stream()).toList();
  }

  @Override
  @SuppressWarnings("unchecked")
  public @Nullable RowReference find(ResourceType<?> type, @Nullable Object row) {
    if (row == null) {
      return null;
    }
    return tableOf(row).map(table -> new GetterRows(table, (ResourceType<Object>) type).reference(row)).orElse(null);
  }
}
