package io.remit.spring.jpa;

import static java.util.Objects.requireNonNull;

import io.grpc.Status.Code;
import io.remit.client.ListFilter;
import io.remit.client.RemitException;
import io.remit.client.sql.Sql;
import io.remit.client.sql.SqlColumn;
import io.remit.client.sql.SqlDialect;
import jakarta.persistence.criteria.CriteriaBuilder;
import jakarta.persistence.criteria.CriteriaQuery;
import jakarta.persistence.criteria.Predicate;
import jakarta.persistence.criteria.Root;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;
import org.hibernate.dialect.Dialect;
import org.hibernate.dialect.MySQLDialect;
import org.hibernate.dialect.PostgreSQLDialect;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.metamodel.mapping.ModelPartContainer;
import org.hibernate.query.sqm.NodeBuilder;
import org.jspecify.annotations.Nullable;
import org.springframework.data.jpa.domain.Specification;

/**
 * A list filter as a {@link Specification}. Combine it with {@code and}, and never negate it.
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
    var builder = (NodeBuilder) criteria;
    @SuppressWarnings("deprecation") // Hibernate 6 and 7 share no other way
    SessionFactoryImplementor factory = builder.getTypeConfiguration().getSessionFactory();
    SqlDialect dialect = dialectOf(factory.getJdbcServices().getDialect());
    ModelPartContainer mapping = factory.getMappingMetamodel().getEntityDescriptor(entity);
    var columns = new HashMap<String, Supplier<SqlColumn>>();
    filter.columns().forEach((name, type) -> {
      Source source = sources.get(name);
      AttributePath path = source == null ? AttributePath.infer(mapping, name) : AttributePath.named(mapping, source.attribute);
      if (path == null) {
        throw unsupported(name, source == null
            ? "has no clear attribute in " + entity.getSimpleName() + ": name one with Permitted.column"
            : "cannot be " + entity.getSimpleName() + "." + source.attribute + ": expected a basic attribute, such as team.id");
      }
      var encoding = new ColumnEncoding(name, type, path.jdbcMapping(), path.rest() != null)
          .of(entity, source != null && source.isStored);
      columns.put(name, () -> encoding.apply(SqlColumn.of("?", path.from(root))));
    });
    Sql sql = dialect.render(filter.tree(), name -> requireNonNull(columns.get(name), name).get());
    // Hibernate's function "sql" puts each argument in place of a question mark.
    var arguments = sql.parameters().stream()
        .map(p -> p instanceof jakarta.persistence.criteria.Expression<?> attribute ? attribute : builder.value(p))
        .toArray(jakarta.persistence.criteria.Expression<?>[]::new);
    return criteria.isTrue(builder.sql(sql.text(), Boolean.class, arguments));
  }

  private static SqlDialect dialectOf(Dialect dialect) {
    if (dialect instanceof PostgreSQLDialect) {
      return SqlDialect.POSTGRESQL;
    }
    if (dialect instanceof MySQLDialect) {
      return SqlDialect.MYSQL;
    }
    throw new RemitException(Code.UNIMPLEMENTED, "UNSUPPORTED_FILTER",
        "list filters need PostgreSQL or MySQL, but the dialect is " + dialect.getClass().getSimpleName() + ": use checkMany on the rows");
  }

  static RemitException unsupported(String column, String problem) {
    String message = "the column " + column + " " + problem;
    return new RemitException(Code.INVALID_ARGUMENT, "UNSUPPORTED_COLUMN", message, Map.of("column", column));
  }
}
