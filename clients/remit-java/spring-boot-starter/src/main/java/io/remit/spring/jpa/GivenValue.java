package io.remit.spring.jpa;

import static java.util.Objects.requireNonNull;

import org.hibernate.Hibernate;
import org.hibernate.metamodel.mapping.ModelPart;
import org.hibernate.metamodel.mapping.internal.ToOneAttributeMapping;
import org.jspecify.annotations.Nullable;

/**
 * What a column would be if an object were saved. Of a parent, only the identifier is believed, because a request can supply its other
 * attributes too.
 */
sealed interface GivenValue {
  /** An attribute that the object has itself. */
  record Known(@Nullable Object attribute) implements GivenValue {}

  /**
   * An attribute of a stored parent.
   *
   * @param otherwise applies if the parent is not stored
   */
  record InParent(EntityTable parent, Object id, AttributePath rest, GivenValue otherwise) implements GivenValue {}

  GivenValue NULL = new Known(null);

  /** Reads an object that is no proxy. */
  static GivenValue read(EntityTable table, Object entity, AttributePath path) {
    return read(table, entity, path, Attributes.writerOf(table.persister(), path.part()));
  }

  private static GivenValue read(EntityTable table, Object owner, AttributePath path, ModelPart writer) {
    Object value = Attributes.get(owner, writer);
    if (value == null) {
      return NULL;
    }
    boolean isParent = writer instanceof ToOneAttributeMapping;
    Object key = writer instanceof ToOneAttributeMapping association ? table.related(association.getEntityMappingType()).identify(value) : value;
    AttributePath rest = path.rest();
    if (rest == null) {
      return new Known(key);
    }
    if (!(path.part() instanceof ToOneAttributeMapping association)) {
      return read(table, value, rest, rest.part()); // an embeddable
    }
    EntityTable parent = table.related(association.getEntityMappingType());
    return inParent(parent, key == null ? null : parent.toIdentifier(key), isParent ? value : null, rest);
  }

  private static GivenValue inParent(EntityTable parent, @Nullable Object id, @Nullable Object object, AttributePath rest) {
    if (id != null && rest.rest() == null && rest.part().isEntityIdentifierMapping()) {
      return new Known(id);
    }
    boolean mayBeNew = object != null && (id == null || parent.isManaged(object));
    GivenValue ifNew = mayBeNew ? read(parent, Hibernate.unproxy(requireNonNull(object)), rest) : NULL;
    return id == null ? ifNew : new InParent(parent, id, rest, ifNew);
  }
}
