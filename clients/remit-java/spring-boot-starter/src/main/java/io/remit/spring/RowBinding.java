package io.remit.spring;

import static java.util.Objects.requireNonNull;

import io.grpc.Status.Code;
import io.remit.client.Authorizer;
import io.remit.client.Check;
import io.remit.client.Listing;
import io.remit.client.Permission;
import io.remit.client.RemitException;
import io.remit.client.ResourceType;
import io.remit.client.Search;
import io.remit.client.SearchResult;
import io.remit.client.internal.RowReference;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.core.annotation.MergedAnnotations;

/**
 * Binds a resource type to the attributes of a class that is no JPA entity, such as a record that your query returns. Declare it as a bean,
 * so that it is validated at startup, and {@code hasPermission} finds it.
 *
 * <p><b>A check believes the object</b>, so never pass one that was bound from a request. An {@code EntityBinding} reads the stored row
 * too.
 *
 * @param <T> your class
 * @param <R> the type's generated interface, which your class need not implement
 */
public class RowBinding<T, R> implements SmartInitializingSingleton {
  private final Class<T> rowClass;
  private final ResourceType<R> type;
  private final Map<String, String> attributes;
  private volatile @Nullable ObjectReader reader;

  /** Is only for the starter's own subclass, like all protected members. */
  protected RowBinding(Class<T> rowClass, ResourceType<R> type, Map<String, String> attributes) {
    this.rowClass = rowClass;
    this.type = type;
    this.attributes = Map.copyOf(attributes);
  }

  /** Returns a binding that finds the column {@code team_id} in the attribute {@code teamId}, or else {@code team.id}. */
  public static <T, R> RowBinding<T, R> of(Class<T> rowClass, ResourceType<R> type) {
    if (MergedAnnotations.from(rowClass).isPresent("jakarta.persistence.Entity")) {
      throw new IllegalArgumentException(rowClass.getName() + " is a JPA entity: use EntityBinding, which also checks its stored row");
    }
    return new RowBinding<>(rowClass, type, Map.of());
  }

  /** Returns a copy that takes a column from another attribute, such as {@code issue.team.id}. */
  public RowBinding<T, R> column(String column, String attribute) {
    return new RowBinding<>(rowClass, type, attributesWith(column, attribute));
  }

  /** Returns the class that it binds. */
  public final Class<T> rowClass() {
    return rowClass;
  }

  /** Returns the type that it binds. */
  public final ResourceType<R> type() {
    return type;
  }

  /** Returns the check for a row, as it is now. */
  public final Check on(Permission<R> permission, T row) {
    return permission.on(asRow(row));
  }

  /** Returns the check for a row without an ID, like {@link Permission#onUnsaved}. */
  public final Check onUnsaved(Permission<R> permission, T row) {
    return permission.onUnsaved(cast(FailedReference.catching(type, () -> reference(row, /* isUnsaved= */ true))));
  }

  /** Returns the user's permissions on each row, like {@link Authorizer#permissions}. */
  public final List<Set<Permission<R>>> permissions(Authorizer authorizer, List<? extends T> rows) {
    return authorizer.permissions(type, rows.stream().map(this::asRow).toList());
  }

  /** Checks all of the type's permissions on some rows, so that those checks need no call and no query. */
  public final void prefetch(Authorizer authorizer, List<? extends T> rows) {
    authorizer.prefetch(type, rows.stream().map(this::asRow).toList());
  }

  /** Returns the best hits of a search whose current rows are allowed, like {@link Authorizer#listPage(Listing, Search, int, int)}. */
  public final <H, K> List<SearchResult<H, T>> listPage(
      Authorizer authorizer, Listing<R> listing, Search<H, K, T> search, int size, int offset) {
    var rows = new IdentityHashMap<R, T>();
    Search<H, K, R> references = search.mapRows(row -> {
      R reference = asRow(row);
      rows.put(reference, row);
      return reference;
    });
    List<SearchResult<H, R>> results = authorizer.listPage(listing, references, size, offset);
    return results.stream().map(result -> new SearchResult<H, T>(result.hit(), requireNonNull(rows.get(result.row())))).toList();
  }

  /** Validates the binding. */
  @Override
  public void afterSingletonsInstantiated() {
    reader();
  }

  /** Returns the attributes that {@link #column} has named. */
  protected final Map<String, String> attributes() {
    return attributes;
  }

  /** Returns those attributes and another. */
  protected final Map<String, String> attributesWith(String column, String attribute) {
    if (!type.columns().containsKey(column)) {
      String message = "the column " + column + " is not in the type " + type.name() + ", which has " + type.columns().keySet();
      throw new RemitException(Code.INVALID_ARGUMENT, "UNSUPPORTED_COLUMN", message, Map.of("column", column));
    }
    var more = new HashMap<>(attributes);
    more.put(column, attribute);
    return more;
  }

  /** Reports whether an object is one of its rows. */
  protected boolean matches(Object row) {
    return rowClass.isInstance(row);
  }

  /** Reads an object's attributes. */
  protected RowReference reference(Object row, boolean isUnsaved) {
    return reader().read(row);
  }

  /** Refers to a stored row. */
  protected RowReference referenceById(Object id) {
    throw new RemitException(Code.INVALID_ARGUMENT, "INVALID_ROW",
        "cannot check a " + rowClass.getName() + " by its ID: that needs an EntityBinding, in a context with JPA");
  }

  /** Returns a row's stand-in for the client's methods. */
  protected final R asRow(Object row) {
    return cast(FailedReference.catching(type, () -> reference(row, /* isUnsaved= */ false)));
  }

  /** The client takes a reference wherever it takes a row, and calls no getter on it. */
  @SuppressWarnings("unchecked")
  protected final R cast(RowReference reference) {
    return (R) reference;
  }

  /** Returns the check for a stored row, by its ID and the name of a permission. */
  protected final Check checkById(String permission, Object id) {
    return Check.of(permission, FailedReference.catching(type, () -> referenceById(id)));
  }

  final Check check(String permission, Object row) {
    return Check.of(permission, (RowReference) asRow(row));
  }

  final boolean has(String permission) {
    return type.permissions().stream().anyMatch(each -> each.name().equals(permission));
  }

  private ObjectReader reader() {
    ObjectReader known = reader;
    if (known == null) {
      known = new ObjectReader(rowClass, type, attributes);
      reader = known;
    }
    return known;
  }

  @Override
  public final String toString() {
    return rowClass.getSimpleName() + " as " + type.name();
  }
}
