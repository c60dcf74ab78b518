package io.remit.spring.jpa;

import io.remit.client.Authorizer;
import io.remit.client.Check;
import io.remit.client.KeysetPage;
import io.remit.client.ListFilter;
import io.remit.client.Listing;
import io.remit.client.Permission;
import io.remit.client.ResourceType;
import io.remit.client.internal.RowReference;
import io.remit.spring.RowBinding;
import jakarta.persistence.EntityManagerFactory;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import org.hibernate.Hibernate;
import org.hibernate.proxy.HibernateProxy;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.core.env.Environment;
import org.springframework.data.jpa.domain.Specification;
import org.springframework.util.function.SingletonSupplier;

/**
 * Binds a resource type to an entity's attributes, for checks and lists alike. The entity stays as it is. Declare the binding as a bean, so
 * that it is validated at startup, and {@code hasPermission} finds it.
 *
 * <pre>{@code
 * EntityBinding.of(Comment.class, Types.COMMENT).column("team_id", "issue.team.id")
 * }</pre>
 *
 * <p>A check reads the stored row. If the object's bound attributes differ from it, both states must be allowed. A row that does not exist
 * is denied, unless the current transaction is about to insert it.
 *
 * @param <T> the entity
 * @param <R> the type's generated interface, which the entity need not implement
 */
public final class EntityBinding<T, R> extends RowBinding<T, R> implements BeanFactoryAware {
  private final @Nullable EntityManagerFactory chosen;
  /** Has none in a test slice without JPA. */
  private volatile Supplier<Optional<BoundEntity>> resolved;

  private EntityBinding(Class<T> entity, ResourceType<R> type, Map<String, String> attributes, @Nullable EntityManagerFactory chosen) {
    super(entity, type, attributes);
    this.chosen = chosen;
    this.resolved = once(() -> {
      if (chosen == null) {
        throw new IllegalStateException("the binding of " + this + " has no EntityManagerFactory: declare it as a bean, or call in()");
      }
      return resolve(List.of(chosen));
    });
  }

  /** Returns a binding that finds the column {@code team_id} in the attribute {@code teamId}, or else {@code team.id}. */
  public static <T, R> EntityBinding<T, R> of(Class<T> entity, ResourceType<R> type) {
    return new EntityBinding<>(entity, type, Map.of(), null);
  }

  /** Returns a copy that takes a column from another attribute, such as {@code issue.team.id}. Associations are left joins. */
  @Override
  public EntityBinding<T, R> column(String column, String attribute) {
    return new EntityBinding<>(rowClass(), type(), attributesWith(column, attribute), chosen);
  }

  /** Returns a copy that reads stored rows through a factory, in case several of them manage the entity. */
  public EntityBinding<T, R> in(EntityManagerFactory factory) {
    return new EntityBinding<>(rowClass(), type(), attributes(), factory);
  }

  /** Returns the check for the stored row with an identifier. It is denied if there is none. */
  public Check onId(Permission<R> permission, Object id) {
    return checkById(permission.name(), id);
  }

  /** Selects the entities that a filter allows. Combine it with {@code and}, and never negate it. */
  public <S extends T> Specification<S> rows(ListFilter<R> filter) {
    return (root, query, criteria) -> FilterPredicate.of(filter, entity().columns(), root, criteria);
  }

  /**
   * Returns the next allowed rows of your query, like {@link Authorizer#listPage}.
   *
   * @param after the cursor of the previous page's last row
   * @param cursor returns a row's cursor, which must implement {@code equals}
   */
  public <C> List<T> listPage(
      Authorizer authorizer, Listing<R> listing, int size, @Nullable C after, Function<T, C> cursor, PageQuery<T, C> query) {
    var entities = new IdentityHashMap<R, T>();
    KeysetPage.Query<R, R, C> references = (filter, last, limit) -> query.rows(rows(filter), last, limit).stream().map(entity -> {
      R reference = asRow(entity);
      entities.put(reference, entity);
      return reference;
    }).toList();
    var page = new KeysetPage<>(size, after, (R reference) -> cursor.apply(entities.get(reference)), references);
    return authorizer.listPage(listing, page).stream().map(entities::get).toList();
  }

  /** Your query for {@link #listPage}. It can run several times, and its filter can select rows that are not allowed. */
  @FunctionalInterface
  public interface PageQuery<T, C> {
    /** Returns up to limit rows that match the filter and follow the cursor, in an order without ties. It must not use an offset. */
    List<T> rows(Specification<T> filter, @Nullable C after, int limit);
  }

  @Override
  public void setBeanFactory(BeanFactory beans) {
    if (chosen == null) {
      resolved = once(() -> resolveIn(beans));
    }
  }

  /** Without JPA, a check would have to trust the object, whose attributes can come from the request. */
  private Optional<BoundEntity> resolveIn(BeanFactory beans) {
    List<EntityManagerFactory> factories = beans.getBeanProvider(EntityManagerFactory.class).stream().toList();
    if (!factories.isEmpty()) {
      return resolve(factories);
    }
    boolean isSlice = !beans.getBean(Environment.class).getProperty(EnableAutoConfiguration.ENABLED_OVERRIDE_PROPERTY, Boolean.class, true);
    if (!isSlice) {
      throw new IllegalStateException("the binding of " + this + " cannot read stored rows, because the context has no "
          + "EntityManagerFactory: declare one as a bean, or pass it to EntityBinding.in");
    }
    return Optional.empty();
  }

  @Override
  public void afterSingletonsInstantiated() {
    if (resolved.get().isEmpty()) {
      super.afterSingletonsInstantiated();
    }
  }

  /** The proxy of a superclass hides its row's class until it is loaded. */
  @Override
  protected boolean matches(Object row) {
    if (super.matches(row)) {
      return true;
    }
    return row instanceof HibernateProxy proxy
        && proxy.getHibernateLazyInitializer().getPersistentClass().isAssignableFrom(rowClass())
        && super.matches(Hibernate.unproxy(row));
  }

  @Override
  protected RowReference reference(Object row, boolean isUnsaved) {
    Optional<BoundEntity> entity = resolved.get();
    if (entity.isEmpty()) {
      return super.reference(row, isUnsaved);
    }
    return isUnsaved ? entity.get().unsaved(row) : entity.get().saved(row);
  }

  @Override
  protected RowReference referenceById(Object id) {
    Optional<BoundEntity> entity = resolved.get();
    return entity.isEmpty() ? super.referenceById(id) : entity.get().byId(id);
  }

  private BoundEntity entity() {
    return resolved.get().orElseThrow(() -> new IllegalStateException("cannot list " + this + " in a context without JPA"));
  }

  private Optional<BoundEntity> resolve(List<EntityManagerFactory> factories) {
    List<EntityTable> tables = factories.stream().flatMap(factory -> EntityTable.of(factory, rowClass()).stream()).toList();
    if (tables.size() != 1) {
      throw new IllegalStateException(tables.isEmpty()
          ? rowClass().getName() + " is not an entity that Hibernate manages: bind each entity, or use RowBinding for another class"
          : "several factories manage " + rowClass().getName() + ": choose one with EntityBinding.in");
    }
    return Optional.of(new BoundEntity(tables.get(0), type(), attributes()));
  }

  private static <V> Supplier<V> once(Supplier<V> supplier) {
    return SingletonSupplier.of(supplier)::obtain;
  }
}
