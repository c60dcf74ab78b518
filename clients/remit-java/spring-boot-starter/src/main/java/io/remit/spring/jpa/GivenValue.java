package io.remit.spring.jpa;

import static java.util.Objects.requireNonNull;

import org.hibernate.Hibernate;
import org.hibernate.metamodel.mapping.internal.ToOneAttributeMapping;
import org.jspecify.annotations.Nullable;

/** What a column would be if an object were saved. */
sealed interface GivenValue {
  /** An attribute that the object has itself. */
  record Known(@Nullable Object attribute) implements GivenValue {}

  /**
   * An attribute of a stored parent.
   *
   * @param otherwise applies if the parent is not stored
   */
  record InParent(EntityTable parent, Object id, AttributePath rest, GivenValue otherwise) implements GivenValue {}

  /** Which of a parent's attributes count. A request can supply all of them, so the stored ones must always be allowed. */
  enum Parents {
    /** Those of the stored row with the parent's identifier. */
    STORED,
    /** Those of the parent object, if Hibernate would save it too. */
    SAVED
  }

  GivenValue NULL = new Known(null);

  /** Reads an object that is no proxy. */
  static GivenValue read(EntityTable table, Object entity, AttributePath path, Parents parents) {
    OwnAttribute writer = path.own(table.persister()).writer(entity);
    Object value = writer.get(entity);
    if (value == null) {
      return NULL;
    }
    Object key = table.keyOf(writer, value);
    AttributePath last = path.afterEmbeddables();
    if (!(last.part() instanceof ToOneAttributeMapping association)) {
      return new Known(key);
    }
    EntityTable parent = table.related(association.getEntityMappingType());
    Object id = key == null ? null : parent.toIdentifier(key);
    AttributePath rest = requireNonNull(last.rest());
    if (id != null && rest.rest() == null && rest.part().isEntityIdentifierMapping()) {
      return new Known(id);
    }
    GivenValue ifNew = NULL;
    if (writer.part() instanceof ToOneAttributeMapping written && Hibernate.isInitialized(value)) {
      boolean isSavedToo = parent.isManaged(value) || Attributes.cascadesMerge(written);
      if (id == null || (parents == Parents.SAVED && isSavedToo)) {
        return read(parent, Hibernate.unproxy(value), rest, parents);
      }
      if (parent.awaitsInsert(value)) {
        ifNew = read(parent, Hibernate.unproxy(value), rest, parents);
      }
    }
    return id == null ? NULL : new InParent(parent, id, rest, ifNew);
  }
}
