package io.remit.spring.jpa;

import java.util.ArrayList;
import java.util.List;
import org.hibernate.metamodel.mapping.AttributeMapping;
import org.hibernate.metamodel.mapping.BasicValuedModelPart;
import org.hibernate.metamodel.mapping.EntityIdentifierMapping;
import org.hibernate.metamodel.mapping.EntityMappingType;
import org.hibernate.metamodel.mapping.ForeignKeyDescriptor;
import org.hibernate.metamodel.mapping.ModelPart;
import org.hibernate.metamodel.mapping.SelectableMapping;
import org.hibernate.metamodel.mapping.internal.ToOneAttributeMapping;
import org.hibernate.persister.entity.EntityPersister;
import org.jspecify.annotations.Nullable;

/** Reads attributes as Hibernate does when it writes a row. */
final class Attributes {
  private Attributes() {}

  static @Nullable Object get(Object owner, ModelPart attribute) {
    return attribute instanceof EntityIdentifierMapping id ? id.getIdentifier(owner) : ((AttributeMapping) attribute).getValue(owner);
  }

  /** Includes the inherited ones, but not the identifier. */
  static List<AttributeMapping> of(EntityMappingType entity) {
    var all = new ArrayList<AttributeMapping>();
    entity.getAttributeMappings().forEach(all::add);
    return all;
  }

  /**
   * Returns the attribute that writes another's column. An entity often has both {@code team} and {@code teamId}, of which one is read-only,
   * and does not follow a change of the other.
   */
  static ModelPart writerOf(EntityMappingType entity, ModelPart part) {
    SelectableMapping column = columnOf(part);
    if (column == null || !(part instanceof AttributeMapping own) || part.isEntityIdentifierMapping() || isWritten(own)) {
      return part;
    }
    for (AttributeMapping other : of(entity)) {
      SelectableMapping candidate = columnOf(other);
      if (candidate != null && isWritten(other) && isSame(column, candidate)) {
        return other;
      }
    }
    return part;
  }

  /** Reports whether Hibernate can hide the target of an association although its row exists. */
  static boolean isRestricted(ToOneAttributeMapping association) {
    EntityPersister target = association.getEntityMappingType().getEntityPersister();
    return target.hasWhereRestrictions() || target.getSoftDeleteMapping() != null || target.hasFilterForLoadByKey();
  }

  private static boolean isWritten(AttributeMapping attribute) {
    return attribute.getAttributeMetadata().isInsertable() || attribute.getAttributeMetadata().isUpdatable();
  }

  private static @Nullable SelectableMapping columnOf(ModelPart part) {
    if (part instanceof ToOneAttributeMapping association) {
      boolean hasKey = association.getSideNature() == ForeignKeyDescriptor.Nature.KEY && association.isReferenceToPrimaryKey();
      return hasKey && association.getJdbcTypeCount() == 1 ? association.getSelectable(0) : null;
    }
    return part instanceof BasicValuedModelPart basic ? basic : null;
  }

  private static boolean isSame(SelectableMapping one, SelectableMapping other) {
    return one.getContainingTableExpression().equals(other.getContainingTableExpression())
        && one.getSelectionExpression().equalsIgnoreCase(other.getSelectionExpression());
  }
}
