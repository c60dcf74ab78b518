package io.remit.spring.jpa;

import io.remit.client.ResourceType;
import io.remit.client.internal.RowReference;
import io.remit.client.internal.RowStore;
import jakarta.persistence.EntityManagerFactory;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.hibernate.Hibernate;
import org.hibernate.proxy.HibernateProxy;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;

/** Recognizes the application's entities. */
final class Entities implements RowStore {
  private final ObjectProvider<EntityManagerFactory> factories;
  private final Map<Class<?>, Optional<EntityTable>> tables = new ConcurrentHashMap<>();

  Entities(ObjectProvider<EntityManagerFactory> factories) {
    this.factories = factories;
  }

  Optional<EntityTable> tableOf(Object row) {
    Class<?> type = row instanceof HibernateProxy proxy && !Hibernate.isInitialized(row)
        ? proxy.getHibernateLazyInitializer().getPersistentClass()
        : Hibernate.unproxy(row).getClass();
    return tables.computeIfAbsent(type, entity -> factories.orderedStream().flatMap(each -> EntityTable.of(each, entity).stream()).findFirst());
  }

  @Override
  @SuppressWarnings("unchecked")
  public @Nullable RowReference find(ResourceType<?> type, @Nullable Object row) {
    EntityTable table = row == null ? null : tableOf(row).orElse(null);
    return row == null || table == null ? null : new GetterRows(table, (ResourceType<Object>) type).reference(row);
  }
}
