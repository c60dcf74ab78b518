package io.remit.spring.jpa;

import io.remit.client.sql.SqlColumn;
import jakarta.persistence.criteria.CriteriaBuilder;
import jakarta.persistence.criteria.Expression;
import jakarta.persistence.criteria.From;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.UUID;
import java.util.function.UnaryOperator;
import org.hibernate.query.criteria.HibernateCriteriaBuilder;
import org.hibernate.type.descriptor.converter.spi.BasicValueConverter;
import org.jspecify.annotations.Nullable;

/**
 * Says where an entity has a column of its resource type.
 *
 * @param isStored whether the column is what the attribute's converter stores, instead of the attribute itself
 */
record BoundColumn(AttributePath path, boolean isStored, UnaryOperator<SqlColumn> encoding) {
  private static final int UUID_BYTES = 16;

  /** Returns what a list compares, by all of its path or by the part that follows an association. */
  Expression<?> select(AttributePath rest, From<?, ?> owner, CriteriaBuilder criteria) {
    if (!isStored) {
      return rest.from(owner);
    }
    Class<?> stored = path.jdbcMapping().getJdbcJavaType().getJavaTypeClass();
    return ((HibernateCriteriaBuilder) criteria).sql("?", stored, rest.from(owner));
  }

  /** Converts an object's attribute to what {@link #select} would return for it. */
  @Nullable Object asSelected(@Nullable Object attribute) {
    return isStored ? converter().toRelationalValue(attribute) : attribute;
  }

  /** Reports whether an object has the value that it was loaded with. A converter can round what is stored. */
  boolean isUnchanged(@Nullable Object given, @Nullable Object selected) {
    return Objects.deepEquals(given, isStored ? asSelected(converter().toDomainValue(selected)) : selected);
  }

  /** Converts a selected value to one that a check accepts. */
  static Object forCheck(Object selected) {
    if (selected instanceof byte[] bytes && bytes.length == UUID_BYTES) {
      ByteBuffer buffer = ByteBuffer.wrap(bytes);
      return new UUID(buffer.getLong(), buffer.getLong());
    }
    return selected instanceof Character ? selected.toString() : selected;
  }

  @SuppressWarnings("unchecked")
  private BasicValueConverter<Object, Object> converter() {
    return (BasicValueConverter<Object, Object>) path.jdbcMapping().getValueConverter();
  }
}
