package io.remit.spring.jpa;

import io.remit.client.Row;
import java.util.ArrayList;
import java.util.List;
import org.hibernate.metamodel.mapping.CompositeIdentifierMapping;
import org.hibernate.persister.entity.EntityPersister;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.web.bind.WebDataBinder;
import org.springframework.web.bind.annotation.ControllerAdvice;
import org.springframework.web.bind.annotation.InitBinder;

/**
 * Keeps request parameters from changing the identifier of a loaded entity. Otherwise {@code /cards/3?id=1} would pass off card 3 as
 * card 1, which no check can notice once the entity is detached.
 */
@ControllerAdvice
@Order(Ordered.LOWEST_PRECEDENCE)
final class IdentifierGuard {
  private final Entities entities;
  private final ObjectProvider<EntityBinding<?, ?>> bindings;

  IdentifierGuard(Entities entities, ObjectProvider<EntityBinding<?, ?>> bindings) {
    this.entities = entities;
    this.bindings = bindings;
  }

  @InitBinder
  @SuppressWarnings("removal") // its replacement is a list of all other fields, which would override the application's own
  void protectIdentifier(WebDataBinder binder) {
    Object target = binder.getTarget();
    EntityTable table = target == null ? null : entities.tableOf(target).orElse(null);
    if (target == null || table == null || !isChecked(target) || !isStored(table, target)) {
      return;
    }
    var fields = new ArrayList<String>();
    if (binder.getDisallowedFields() != null) {
      fields.addAll(List.of(binder.getDisallowedFields()));
    }
    for (String name : identifierNames(table.persister())) {
      fields.add(name);
      fields.add(name + ".*");
    }
    binder.setDisallowedFields(fields.toArray(String[]::new));
  }

  private boolean isChecked(Object entity) {
    return entity instanceof Row || bindings.stream().anyMatch(binding -> binding.matches(entity));
  }

  /** A new object can have an identifier from its constructor, which a form may replace. */
  private static boolean isStored(EntityTable table, Object entity) {
    Object id = table.identify(entity);
    if (id == null) {
      return false;
    }
    return table.isManaged(entity) || !table.sessions().read(session -> table.select(session, List.of(id), root -> List.of())).isEmpty();
  }

  private static List<String> identifierNames(EntityPersister persister) {
    if (persister.getIdentifierPropertyName() != null) {
      return List.of(persister.getIdentifierPropertyName());
    }
    var names = new ArrayList<String>();
    var composite = (CompositeIdentifierMapping) persister.getIdentifierMapping();
    composite.getPartMappingType().getAttributeMappings().forEach(attribute -> names.add(attribute.getAttributeName()));
    return names;
  }
}
