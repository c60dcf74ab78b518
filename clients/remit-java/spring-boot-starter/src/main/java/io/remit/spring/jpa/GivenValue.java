package io.remit.spring.jpa;

import static java.util.Objects.requireNonNull;

import org.hibernate.Hibernate;
import org.hibernate.metamodel.mapping.ModelPart;
import org.hibernate.metamodel.mapping.internal.ToOneAttributeMapping;
import org.jspecify.annotations.Nullable;

/** What a column would be if an object were saved. */
sealed interface GivenValue {
  /** An attribute that the object has itself. */
  record Known(@Nullable Object attribute) implements GivenValue {}

  /**
   * An attribute of a stored parent.
   *
   * @param key the name of the attribute that has the value {@code id}
   * @param otherwise applies if the parent is not stored
   */
  record InParent(EntityTable parent, String key, Object id, AttributePath rest, GivenValue otherwise) implements GivenValue {
    /** Reports whether it only confirms a value that the stored row has already shown. */
    boolean isIdentifier(@Nullable Object stored) {
      return rest.isIdentifier() && key.equals(parent.identifierName()) && id.equals(stored);
    }
  }

  /** Which of a parent's attributes count. A request can supply all of them, so the stored ones must always be allowed. */
  enum Parents {
    /** Those of the stored row with the parent's identifier. */
    STORED,
    /** Those of the parent object if Hibernate would save it too, or else of the row that the foreign key would reference. */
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
    boolean mayBeHidden = parents == Parents.STORED && Attributes.isRestricted(association);
    if (id != null && rest.isIdentifier() && association.isReferenceToPrimaryKey() && !mayBeHidden) {
      return new Known(id);
    }
    if (writer.part() instanceof ToOneAttributeMapping written && Hibernate.isInitialized(value)) {
      return ofLoadedParent(parent, written, value, rest, parents);
    }
    return id == null ? NULL : new InParent(parent, parent.identifierName(), id, rest, NULL);
  }

  private static GivenValue ofLoadedParent(
      EntityTable parent, ToOneAttributeMapping association, Object value, AttributePath rest, Parents parents) {
    Object id = parent.identify(value);
    Object object = Hibernate.unproxy(value);
    boolean isSavedToo = parent.isManaged(value) || Attributes.cascadesMerge(association);
    if (id == null || (parents == Parents.SAVED && isSavedToo)) {
      return read(parent, object, rest, parents);
    }
    // Merge finds a parent by its identifier, but persist writes the attribute that the foreign key references.
    ModelPart referenced = parents == Parents.SAVED ? Attributes.referencedInsteadOfIdentifier(association) : null;
    Object key = referenced == null ? null : Attributes.get(object, referenced);
    if (referenced != null && key != null) {
      return new InParent(parent, referenced.getPartName(), key, rest, NULL);
    }
    GivenValue ifNew = parent.awaitsInsert(value) ? read(parent, object, rest, parents) : NULL;
    return new InParent(parent, parent.identifierName(), id, rest, ifNew);
  }
}
