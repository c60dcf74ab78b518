package io.remit.spring.jpa;

import jakarta.persistence.MapsId;
import java.lang.reflect.AnnotatedElement;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.hibernate.metamodel.mapping.AttributeMapping;
import org.hibernate.metamodel.mapping.BasicValuedModelPart;
import org.hibernate.metamodel.mapping.EmbeddableValuedModelPart;
import org.hibernate.metamodel.mapping.EntityMappingType;
import org.hibernate.metamodel.mapping.ForeignKeyDescriptor;
import org.hibernate.metamodel.mapping.ModelPart;
import org.hibernate.metamodel.mapping.NonAggregatedIdentifierMapping;
import org.hibernate.metamodel.mapping.internal.ToOneAttributeMapping;
import org.jspecify.annotations.Nullable;

/**
 * An attribute of an entity, or of one of its embeddables.
 *
 * @param embeddable the attribute that contains it, or null if the entity does
 */
record OwnAttribute(EntityMappingType entity, @Nullable OwnAttribute embeddable, ModelPart part) {
  static OwnAttribute of(EntityMappingType entity, ModelPart part) {
    return new OwnAttribute(entity, null, part);
  }

  OwnAttribute nested(ModelPart inner) {
    return new OwnAttribute(entity, this, inner);
  }

  @Nullable Object get(Object row) {
    Object owner = embeddable == null ? row : embeddable.get(row);
    return owner == null ? null : Attributes.get(owner, part);
  }

  /**
   * Returns the attribute from which Hibernate writes this one's column. An entity often has both {@code team} and {@code teamId}, of which
   * one is read-only, and does not follow a change of the other.
   */
  OwnAttribute writer(Object row) {
    List<OwnAttribute> candidates = isUnsetDerivation(row) ? sharingColumns(identifierParts()) : otherWriters();
    return candidates.stream().filter(other -> isInterchangeable(other) && !other.isUnsetDerivation(row)).findFirst().orElse(this);
  }

  /** Without the parent of {@code @MapsId}, the identifier stays as it is. */
  private boolean isUnsetDerivation(Object row) {
    return derivesIdentifier() && get(row) == null;
  }

  /** Returns an attribute that writes this one's columns, but whose value does not say what it writes. */
  @Nullable OwnAttribute unusableWriter() {
    return otherWriters().stream().filter(other -> !isInterchangeable(other)).findFirst().orElse(null);
  }

  /** Returns the attributes that override this one in any of its columns. An association with {@code @MapsId} comes first. */
  private List<OwnAttribute> otherWriters() {
    List<OwnAttribute> identifierParts = identifierParts();
    boolean isInIdentifier = identifierParts.contains(this);
    if (derivesIdentifier() || (isWritten() && !isInIdentifier)) {
      return List.of();
    }
    List<OwnAttribute> others = otherParts();
    var writers = new ArrayList<OwnAttribute>();
    others.stream().filter(OwnAttribute::derivesIdentifier).forEach(writers::add);
    if (!isInIdentifier) {
      writers.addAll(identifierParts);
      others.stream().filter(OwnAttribute::isWritten).forEach(writers::add);
    }
    return sharingColumns(writers);
  }

  private List<OwnAttribute> sharingColumns(List<OwnAttribute> others) {
    Set<String> own = columns();
    return others.stream().filter(other -> !Collections.disjoint(own, other.columns())).toList();
  }

  private boolean isInterchangeable(OwnAttribute other) {
    return isOneKey() && other.isOneKey();
  }

  /** Reports whether it has one column, which stores its value or its parent's identifier. */
  private boolean isOneKey() {
    boolean isOtherReference = part instanceof ToOneAttributeMapping association && !association.isReferenceToPrimaryKey();
    return columns().size() == 1 && !isOtherReference;
  }

  /** Reports whether saving a row that is already stored writes this attribute. */
  boolean isUpdatable() {
    return !part.isEntityIdentifierMapping()
        && ((AttributeMapping) part).getAttributeMetadata().isUpdatable()
        && (embeddable == null || embeddable.isUpdatable());
  }

  private boolean isInsertable() {
    return !part.isEntityIdentifierMapping()
        && ((AttributeMapping) part).getAttributeMetadata().isInsertable()
        && (embeddable == null || embeddable.isInsertable());
  }

  private boolean isWritten() {
    return isInsertable() || isUpdatable();
  }

  private boolean derivesIdentifier() {
    return part instanceof ToOneAttributeMapping association
        && association.getPropertyAccess().getGetter().getMember() instanceof AnnotatedElement member
        && member.isAnnotationPresent(MapsId.class);
  }

  private List<OwnAttribute> identifierParts() {
    var leaves = new ArrayList<OwnAttribute>();
    if (entity.getIdentifierMapping() instanceof NonAggregatedIdentifierMapping idClass) {
      idClass.getVirtualIdEmbeddable().getAttributeMappings().forEach(attribute -> of(entity, attribute).addLeaves(leaves));
    } else {
      of(entity, entity.getIdentifierMapping()).addLeaves(leaves);
    }
    return leaves;
  }

  private List<OwnAttribute> otherParts() {
    var leaves = new ArrayList<OwnAttribute>();
    for (AttributeMapping attribute : Attributes.of(entity)) {
      if (!attribute.isVirtual()) {
        of(entity, attribute).addLeaves(leaves);
      }
    }
    return leaves;
  }

  private void addLeaves(List<OwnAttribute> leaves) {
    if (part instanceof EmbeddableValuedModelPart embedded) {
      embedded.getEmbeddableTypeDescriptor().getAttributeMappings().forEach(attribute -> nested(attribute).addLeaves(leaves));
    } else {
      leaves.add(this);
    }
  }

  private Set<String> columns() {
    var names = new HashSet<String>();
    boolean hasKey = part instanceof ToOneAttributeMapping association && association.getSideNature() == ForeignKeyDescriptor.Nature.KEY;
    if (hasKey || part instanceof BasicValuedModelPart) {
      part.forEachSelectable((index, column) ->
          names.add(column.getContainingTableExpression() + "." + column.getSelectionExpression().toLowerCase(Locale.ROOT)));
    }
    return names;
  }
}
