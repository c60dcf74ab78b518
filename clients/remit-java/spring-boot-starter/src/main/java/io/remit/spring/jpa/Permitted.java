package io.remit.spring.jpa;

import io.grpc.Status.Code;
import io.remit.client.ListFilter;
import io.remit.client.RemitException;
import jakarta.persistence.criteria.CriteriaBuilder;
import jakarta.persistence.criteria.CriteriaQuery;
import jakarta.persistence.criteria.Predicate;
import jakarta.persistence.criteria.Root;
import java.util.HashMap;
import java.util.Map;
import org.hibernate.metamodel.mapping.ModelPartContainer;
import org.jspecify.annotations.Nullable;
import org.springframework.data.jpa.domain.Specification;

/**
 * A list filter as a {@link Specification}, for an entity that implements a generated interface. Combine it with {@code and}, and never
 * negate it. Prefer an {@link EntityBinding}, whose checks read the same attributes as its lists.
 *
 * <pre>{@code
 * issues.findAll(Permitted.rows(Issue.class, authz.listFilter(ISSUE_READ.below(tenant))), pageable);
 * }</pre>
 *
 * <p>The column {@code team_id} is the attribute {@code teamId}, or else {@code team.id}. Its getter must return that attribute unchanged.
 * A column that cannot be compared exactly fails the query with {@code UNSUPPORTED_COLUMN}, for every user.
 *
 * @param <T> the entity
 */
public final class Permitted<T> implements Specification<T> {
  private final Class<T> entity;
  private final ListFilter<?> filter;
  private final Map<String, Source> sources;

  private record Source(String attribute, boolean isStored) {}

  private Permitted(Class<T> entity, ListFilter<?> filter, Map<String, Source> sources) {
    this.entity = entity;
    this.filter = filter;
    this.sources = sources;
  }

  /** Selects the entities that a filter allows. */
  public static <T> Permitted<T> rows(Class<T> entity, ListFilter<? super T> filter) {
    return new Permitted<>(entity, filter, Map.of());
  }

  /** Returns a copy that takes a column from another attribute, such as {@code issue.team.id}. Associations are left joins. */
  public Permitted<T> column(String column, String attribute) {
    return with(column, new Source(attribute, false));
  }

  /** Is like {@link #column}, for a getter that returns what the database stores instead of the converted attribute. */
  public Permitted<T> storedColumn(String column, String attribute) {
    return with(column, new Source(attribute, true));
  }

  private Permitted<T> with(String column, Source source) {
    if (!filter.columns().containsKey(column)) {
      throw unsupported(column, "is not in the resource type, which has " + filter.columns().keySet());
    }
    var more = new HashMap<>(sources);
    more.put(column, source);
    return new Permitted<>(entity, filter, more);
  }

  @Override
  public Predicate toPredicate(Root<T> root, @Nullable CriteriaQuery<?> query, CriteriaBuilder criteria) {
    ModelPartContainer mapping = FilterPredicate.factoryOf(criteria).getMappingMetamodel().getEntityDescriptor(entity);
    var columns = new HashMap<String, BoundColumn>();
    filter.columns().forEach((name, type) -> {
      Source source = sources.get(name);
      AttributePath path = source == null ? AttributePath.infer(mapping, name) : AttributePath.named(mapping, source.attribute);
      if (path == null) {
        throw unsupported(name, source == null
            ? "has no clear attribute in " + entity.getSimpleName() + ": name one with Permitted.column"
            : "cannot be " + entity.getSimpleName() + "." + source.attribute + ": expected a basic attribute, such as team.id");
      }
      boolean isStored = source != null && source.isStored;
      var encoding = new ColumnEncoding(name, type, path.jdbcMapping(), path.rest() != null);
      columns.put(name, new BoundColumn(path, isStored, encoding.ofGetter(entity, isStored)));
    });
    return FilterPredicate.of(filter, columns, root, criteria);
  }

  static RemitException unsupported(String column, String problem) {
    String message = "the column " + column + " " + problem;
    return new RemitException(Code.INVALID_ARGUMENT, "UNSUPPORTED_COLUMN", message, Map.of("column", column));
  }
}
