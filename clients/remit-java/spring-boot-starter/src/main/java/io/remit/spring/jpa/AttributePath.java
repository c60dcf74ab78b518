package io.remit.spring.jpa;

import jakarta.persistence.criteria.From;
import jakarta.persistence.criteria.JoinType;
import jakarta.persistence.criteria.Path;
import java.util.List;
import java.util.Locale;
import java.util.function.BiFunction;
import java.util.regex.Pattern;
import org.hibernate.metamodel.mapping.BasicValuedModelPart;
import org.hibernate.metamodel.mapping.EmbeddableValuedModelPart;
import org.hibernate.metamodel.mapping.EntityMappingType;
import org.hibernate.metamodel.mapping.ForeignKeyDescriptor;
import org.hibernate.metamodel.mapping.JdbcMapping;
import org.hibernate.metamodel.mapping.ModelPart;
import org.hibernate.metamodel.mapping.ModelPartContainer;
import org.hibernate.metamodel.mapping.internal.ToOneAttributeMapping;
import org.jspecify.annotations.Nullable;

/** The way from an entity to a basic attribute, through embeddables and to-one associations. */
record AttributePath(String name, ModelPart part, @Nullable AttributePath rest) {
  /** Finds issue_team_id as issueTeamId, issueTeam.id, issue.teamId or issue.team.id, in that order. */
  static @Nullable AttributePath infer(ModelPartContainer owner, String column) {
    AttributePath found = named(owner, column);
    for (int end = column.length(); found == null && end > 0; end = column.lastIndexOf('_', end - 1)) {
      found = step(owner, camelCase(column.substring(0, end)), column.substring(Math.min(end + 1, column.length())), AttributePath::infer);
    }
    return found != null && found.isAmbiguous() ? null : found;
  }

  /** If a foreign key references another column than the ID, team_id can mean either. */
  private boolean isAmbiguous() {
    return part instanceof ToOneAttributeMapping association && association.getSideNature() == ForeignKeyDescriptor.Nature.KEY
        && !association.isReferenceToPrimaryKey() && rest != null && rest.part.isEntityIdentifierMapping();
  }

  static @Nullable AttributePath named(ModelPartContainer owner, String path) {
    String[] parts = path.split("\\.", 2);
    return step(owner, parts[0], parts.length > 1 ? parts[1] : "", AttributePath::named);
  }

  private static @Nullable AttributePath step(
      ModelPartContainer owner, String name, String rest, BiFunction<ModelPartContainer, String, @Nullable AttributePath> find) {
    ModelPart part = owner.findSubPart(name, null);
    if (rest.isEmpty()) {
      return part instanceof BasicValuedModelPart ? new AttributePath(name, part, null) : null;
    }
    AttributePath next = null;
    if (part instanceof ToOneAttributeMapping association) {
      next = find.apply(association.getEntityMappingType(), rest);
    } else if (part instanceof EmbeddableValuedModelPart embedded) {
      next = find.apply(embedded, rest);
    }
    return next == null ? null : new AttributePath(name, part, next);
  }

  private static String camelCase(String column) {
    return Pattern.compile("_+([^_])").matcher(column).replaceAll(found -> found.group(1).toUpperCase(Locale.ROOT));
  }

  /** Hibernate also finds the attributes of an entity's subclasses, which not every object has. */
  boolean needsSubclassOf(EntityMappingType entity) {
    EntityMappingType declaring = part.findContainingEntityMapping();
    if (declaring != null && !classOf(declaring).isAssignableFrom(classOf(entity))) {
      return true;
    }
    EntityMappingType next = part instanceof ToOneAttributeMapping association ? association.getEntityMappingType() : entity;
    return rest != null && rest.needsSubclassOf(next);
  }

  private static Class<?> classOf(EntityMappingType entity) {
    return entity.getMappedJavaType().getJavaTypeClass();
  }

  boolean isIdentifier() {
    return rest == null && part.isEntityIdentifierMapping();
  }

  /** Returns the part of it that starts with a basic attribute or an association. */
  AttributePath afterEmbeddables() {
    return rest == null || part instanceof ToOneAttributeMapping ? this : rest.afterEmbeddables();
  }

  /** Returns the attribute with which {@link #afterEmbeddables} starts. */
  OwnAttribute own(EntityMappingType entity) {
    return own(OwnAttribute.of(entity, part));
  }

  private OwnAttribute own(OwnAttribute first) {
    return rest == null || part instanceof ToOneAttributeMapping ? first : rest.own(first.nested(rest.part));
  }

  JdbcMapping jdbcMapping() {
    return rest == null ? part.getSingleJdbcMapping() : rest.jdbcMapping();
  }

  /** Joins explicitly, because an implicit join would drop the rows without the association. */
  Path<?> from(From<?, ?> owner) {
    if (rest == null) {
      return owner.get(name);
    }
    return needsJoin(rest) ? rest.from(owner.join(name, JoinType.LEFT)) : owner.get(name).get(rest.name);
  }

  /** Is {@link #from} for HQL. It adds to a query's joins. */
  String inHql(String owner, List<String> joins) {
    String own = owner + "." + name;
    if (rest == null) {
      return own;
    }
    if (!needsJoin(rest)) {
      return own + "." + rest.name;
    }
    String alias = "j" + joins.size();
    joins.add(" left join " + own + " " + alias);
    return rest.inHql(alias, joins);
  }

  private boolean needsJoin(AttributePath next) {
    return next.rest != null || (part instanceof ToOneAttributeMapping association && !isForeignKey(association, next));
  }

  private static boolean isForeignKey(ToOneAttributeMapping association, AttributePath target) {
    return target.part.isEntityIdentifierMapping()
        && association.getSideNature() == ForeignKeyDescriptor.Nature.KEY
        && association.isReferenceToPrimaryKey()
        && association.isFkOptimizationAllowed()
        && !association.hasNotFoundAction()
        && !Attributes.isRestricted(association);
  }
}
