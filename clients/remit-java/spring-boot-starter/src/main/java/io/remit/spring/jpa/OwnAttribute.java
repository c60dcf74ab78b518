package io.remit.spring.jpa;

import jakarta.persistence.MapsId;
import java.lang.reflect.AnnotatedElement;
import java.util.ArrayList;
import java.util.List;
import org.hibernate.metamodel.mapping.AttributeMapping;
import org.hibernate.metamodel.mapping.BasicValuedModelPart;
import org.hibernate.metamodel.mapping.EmbeddableValuedModelPart;
import org.hibernate.metamodel.mapping.EntityMappingType;
import org.hibernate.metamodel.mapping.ForeignKeyDescriptor;
import org.hibernate.metamodel.mapping.ModelPart;
import org.hibernate.metamodel.mapping.NonAggregatedIdentifierMapping;
import org.hibernate.metamodel.mapping.SelectableMapping;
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
    SelectableMapping column = column();
    if (column == null || (isWritten() && !identifierParts().contains(this))) {
      return this;
    }
    List<OwnAttribute> others = otherParts();
    for (OwnAttribute other : others) {
      if (other.hasColumn(column) && other.derivesIdentifier() && other.get(row) != null) {
        return other;
      }
    }
    for (OwnAttribute other : identifierParts()) {
      if (other.hasColumn(column)) {
        return other;
      }
    }
    return others.stream().filter(other -> other.hasColumn(column) && other.isWritten()).findFirst().orElse(this);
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

  private @Nullable SelectableMapping column() {
    if (part instanceof ToOneAttributeMapping association) {
      boolean hasKey = association.getSideNature() == ForeignKeyDescriptor.Nature.KEY && association.isReferenceToPrimaryKey();
      return hasKey && association.getJdbcTypeCount() == 1 ? association.getSelectable(0) : null;
    }
    return part instanceof BasicValuedModelPart basic ? basic : null;
  }

  private boolean hasColumn(SelectableMapping other) {
    SelectableMapping own = column();
    return own != null
        && own.getContainingTableExpression().equals(other.getContainingTableExpression())
        && own.getSelectionExpression().equalsIgnoreCase(other.getSelectionExpression());
  }
}
