package io.remit.spring.jpa;

import static java.util.Objects.requireNonNull;

import io.remit.client.ResourceType;
import io.remit.client.internal.RowReference;
import io.remit.client.internal.RowReference.States;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Transient;
import jakarta.persistence.criteria.JoinType;
import jakarta.persistence.criteria.Root;
import jakarta.persistence.criteria.Selection;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.hibernate.Hibernate;
import org.hibernate.metamodel.mapping.AttributeMapping;
import org.hibernate.metamodel.mapping.BasicValuedModelPart;
import org.hibernate.metamodel.mapping.internal.ToOneAttributeMapping;
import org.jspecify.annotations.Nullable;
import org.springframework.core.convert.support.DefaultConversionService;
import org.springframework.util.ReflectionUtils;

/**
 * Loads the states of entities that implement a generated interface. Their getters can compute anything, so it calls them on a copy that it
 * loads: first as it is stored, and then with the object's attributes and the stored parents that those refer to.
 */
record GetterRows(EntityTable table, ResourceType<Object> type) implements RowReference.Loader {
  /** Is set while copies are loaded, because an entity listener can check them, and would then load further copies without end. */
  private static final ThreadLocal<Boolean> IS_LOADING = ThreadLocal.withInitial(() -> false);

  /** Is equal to another if their objects lead to the same states. */
  private static final class Reference implements RowReference {
    final GetterRows loader;
    final List<Object> ids;
    final Object entity;
    private final List<@Nullable Object> key;

    Reference(GetterRows loader, List<Object> ids, Object entity) {
      this.loader = loader;
      this.ids = ids;
      this.entity = entity;
      this.key = loader.fingerprint(ids, entity);
    }

    @Override
    public Loader loader() {
      return loader;
    }

    @Override
    public ResourceType<?> remitType() {
      return loader.type;
    }

    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof Reference reference && loader.equals(reference.loader) && key.equals(reference.key);
    }

    @Override
    public int hashCode() {
      return key.hashCode();
    }
  }

  /** Returns null for a copy, and for an object without an identifier, which cannot refer to a stored row. */
  @Nullable RowReference reference(Object entity) {
    if (IS_LOADING.get()) {
      return null;
    }
    List<Object> ids = table.identifiers(entity);
    return ids.isEmpty() ? null : new Reference(this, ids, entity);
  }

  private List<@Nullable Object> fingerprint(List<Object> ids, Object entity) {
    var parts = new ArrayList<@Nullable Object>();
    parts.add(ids);
    try {
      parts.add(type.columnValues(entity));
    } catch (RuntimeException outsideOfItsSession) {
      parts.add(new Object());
    }
    if (Hibernate.isInitialized(entity)) {
      for (AttributeMapping attribute : Attributes.of(table.persister())) {
        if (attribute instanceof ToOneAttributeMapping) {
          parts.add(keyOf(Hibernate.unproxy(entity), attribute));
        }
      }
    }
    return parts;
  }

  @Override
  public List<States> load(List<RowReference> references) {
    List<Reference> rows = references.stream().map(Reference.class::cast).toList();
    IS_LOADING.set(true);
    try {
      return table.sessions().read(session -> load(rows, session));
    } finally {
      IS_LOADING.remove();
    }
  }

  private List<States> load(List<Reference> rows, EntityManager session) {
    List<Object> ids = rows.stream().flatMap(row -> row.ids.stream()).toList();
    Map<Object, List<@Nullable Object>> copies = table.select(session, ids, this::withRestrictedParents);
    var all = new ArrayList<States>();
    for (Reference row : rows) {
      var states = new ArrayList<Map<String, Object>>();
      for (Object id : row.ids) {
        List<@Nullable Object> found = copies.get(id);
        if (found != null) {
          Object copy = Hibernate.unproxy(requireNonNull(found.get(0)));
          states.addAll(statesOf(row.entity, copy, session));
        }
      }
      all.add(new States(states));
    }
    return all;
  }

  /** A lazy proxy would have the ID of a parent that lists do not see. */
  private List<Selection<?>> withRestrictedParents(Root<?> root) {
    for (AttributeMapping attribute : Attributes.of(table.persister())) {
      if (attribute instanceof ToOneAttributeMapping association && Attributes.isRestricted(association)) {
        root.fetch(attribute.getAttributeName(), JoinType.LEFT);
      }
    }
    return List.of(root);
  }

  private List<Map<String, Object>> statesOf(Object entity, Object copy, EntityManager session) {
    if (!Hibernate.isInitialized(entity)) {
      return List.of(type.columnValues(copy));
    }
    Object given = Hibernate.unproxy(entity);
    var undo = new ArrayList<Runnable>(); // the copy can be another row's parent
    try {
      fillTransientFields(given, copy, undo);
      Map<String, Object> stored = type.columnValues(copy);
      applyChanges(given, copy, session, undo);
      return List.of(stored, type.columnValues(copy));
    } finally {
      undo.forEach(Runnable::run);
    }
  }

  /** A getter can return what the application has put into a field that is not stored. */
  private static void fillTransientFields(Object given, Object copy, List<Runnable> undo) {
    ReflectionUtils.doWithFields(copy.getClass(), field -> {
      ReflectionUtils.makeAccessible(field);
      Object before = field.get(copy);
      boolean isUnset = before == null || (field.getType().isPrimitive() && before.toString().matches("0|0\\.0|false"));
      if (isUnset) {
        field.set(copy, field.get(given));
        undo.add(() -> ReflectionUtils.setField(field, copy, before));
      }
    }, field -> isTransient(field) && field.getDeclaringClass().isInstance(given));
  }

  private static boolean isTransient(Field field) {
    boolean isMarked = Modifier.isTransient(field.getModifiers()) || field.isAnnotationPresent(Transient.class);
    boolean isHibernates = field.getName().startsWith("$$_");
    return isMarked && !isHibernates && ReflectionUtils.COPYABLE_FIELDS.matches(field);
  }

  /** Makes the changes that saving the object would store. */
  private void applyChanges(Object given, Object copy, EntityManager session, List<Runnable> undo) {
    for (AttributeMapping attribute : Attributes.of(table.persister())) {
      if (attribute.isPluralAttributeMapping() || attribute.isVirtual() || !writerOf(given, attribute).isUpdatable()) {
        continue;
      }
      Object before = Attributes.get(copy, attribute);
      Object after = attribute instanceof ToOneAttributeMapping association
          ? parentOf(given, association, before, session)
          : valueOf(given, attribute, before);
      if (!isSame(attribute, before, after)) {
        attribute.setValue(copy, after);
        undo.add(() -> attribute.setValue(copy, before));
      }
    }
  }

  @SuppressWarnings("ReferenceEquality") // the equals of an entity or an embeddable can ignore what the getters read
  private static boolean isSame(AttributeMapping attribute, @Nullable Object before, @Nullable Object after) {
    return attribute instanceof BasicValuedModelPart ? Objects.equals(before, after) : before == after;
  }

  private @Nullable Object valueOf(Object given, AttributeMapping attribute, @Nullable Object before) {
    if (writerOf(given, attribute).part().equals(attribute)) {
      return Attributes.get(given, attribute);
    }
    Object key = keyOf(given, attribute);
    boolean isPrimitive = attribute.getPropertyAccess().getGetter().getReturnTypeClass().isPrimitive();
    if (key == null) {
      return isPrimitive ? before : null;
    }
    return DefaultConversionService.getSharedInstance().convert(key, attribute.getJavaType().getJavaTypeClass());
  }

  /** A parent that is not stored is believed only if the application is about to insert it. */
  private @Nullable Object parentOf(Object given, ToOneAttributeMapping association, @Nullable Object before, EntityManager session) {
    EntityTable parents = table.related(association.getEntityMappingType());
    Object object = Attributes.get(given, association);
    Object key = keyOf(given, association);
    Object id = key == null ? null : parents.toIdentifier(key);
    if (id == null) {
      return writerOf(given, association).part().equals(association) ? object : null;
    }
    if (before != null && id.equals(parents.identify(before))) {
      return before;
    }
    Object stored = session.find(parents.persister().getMappedClass(), id);
    return stored == null && object != null && parents.awaitsInsert(object) ? object : stored;
  }

  /** Returns the value that an attribute's column would get, or the identifier of its parent. */
  private @Nullable Object keyOf(Object entity, AttributeMapping attribute) {
    OwnAttribute writer = writerOf(entity, attribute);
    return table.keyOf(writer, writer.get(entity));
  }

  private OwnAttribute writerOf(Object entity, AttributeMapping attribute) {
    return OwnAttribute.of(table.persister(), attribute).writer(entity);
  }
}
