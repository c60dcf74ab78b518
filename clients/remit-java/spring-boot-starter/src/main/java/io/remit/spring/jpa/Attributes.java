package io.remit.spring.jpa;

import java.util.ArrayList;
import java.util.List;
import org.hibernate.engine.spi.CascadingActions;
import org.hibernate.metamodel.mapping.AttributeMapping;
import org.hibernate.metamodel.mapping.BasicValuedModelPart;
import org.hibernate.metamodel.mapping.EntityIdentifierMapping;
import org.hibernate.metamodel.mapping.EntityMappingType;
import org.hibernate.metamodel.mapping.ModelPart;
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

  /** Reports whether Hibernate can hide the target of an association although its row exists. */
  static boolean isRestricted(ToOneAttributeMapping association) {
    EntityPersister target = association.getEntityMappingType().getEntityPersister();
    return target.hasWhereRestrictions() || target.getSoftDeleteMapping() != null || target.hasFilterForLoadByKey();
  }

  /** Returns null unless a foreign key references one basic attribute that is not the identifier. */
  static @Nullable ModelPart referencedInsteadOfIdentifier(ToOneAttributeMapping association) {
    String name = association.getReferencedPropertyName();
    ModelPart part = name == null ? null : association.getEntityMappingType().findSubPart(name, null);
    return part instanceof BasicValuedModelPart ? part : null;
  }

  static boolean cascadesMerge(ToOneAttributeMapping association) {
    return association.getAttributeMetadata().getCascadeStyle().doCascade(CascadingActions.MERGE);
  }
}
