package io.remit.spring.jpa;

import com.google.common.collect.MapMaker;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.event.service.spi.EventListenerRegistry;
import org.hibernate.event.spi.EventType;
import org.hibernate.event.spi.PostLoadEvent;
import org.hibernate.event.spi.PostLoadEventListener;
import org.hibernate.event.spi.PreInsertEvent;
import org.hibernate.event.spi.PreInsertEventListener;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.BasicType;
import org.hibernate.type.CompositeType;
import org.jspecify.annotations.Nullable;

/**
 * Remembers from which row each checked entity was loaded. Otherwise {@code /cards/3?id=1} would pass off card 3 as card 1, because nothing
 * else knows the row of a detached entity.
 */
final class LoadedIdentifiers implements PostLoadEventListener, PreInsertEventListener {
  /** Both maps compare their keys by identity, and do not keep them alive. */
  private static final Map<SessionFactoryImplementor, LoadedIdentifiers> LISTENERS = new MapMaker().weakKeys().makeMap();
  private static final Map<Object, Object> IDENTIFIERS = new MapMaker().weakKeys().makeMap();

  private final Set<String> rootEntities = ConcurrentHashMap.newKeySet();

  private LoadedIdentifiers() {}

  /** Starts to remember the identifiers of an entity and of all others in its hierarchy. */
  static void track(EntityPersister entity) {
    if (hasPlainIdentifier(entity)) {
      LISTENERS.computeIfAbsent(entity.getFactory(), LoadedIdentifiers::register).rootEntities.add(entity.getRootEntityName());
    }
  }

  /** Takes an object that is no proxy. */
  static @Nullable Object of(Object entity) {
    return IDENTIFIERS.get(entity);
  }

  /** An identifier that refers to entities could keep its own alive forever. */
  private static boolean hasPlainIdentifier(EntityPersister entity) {
    if (entity.getIdentifierType() instanceof CompositeType composite) {
      boolean isEntityItself = composite.getReturnedClass().isAssignableFrom(entity.getMappedClass());
      return !isEntityItself && Arrays.stream(composite.getSubtypes()).allMatch(BasicType.class::isInstance);
    }
    return true;
  }

  private static LoadedIdentifiers register(SessionFactoryImplementor factory) {
    var listener = new LoadedIdentifiers();
    EventListenerRegistry registry = factory.getEventEngine().getListenerRegistry();
    registry.getEventListenerGroup(EventType.POST_LOAD).appendListener(listener);
    registry.getEventListenerGroup(EventType.PRE_INSERT).appendListener(listener);
    return listener;
  }

  @Override
  public void onPostLoad(PostLoadEvent event) {
    EntityPersister entity = event.getPersister();
    if (rootEntities.contains(entity.getRootEntityName())) {
      Object copy = entity.getIdentifierType().deepCopy(event.getId(), entity.getFactory()); // an embedded one can be changed in place
      IDENTIFIERS.put(event.getEntity(), copy);
    }
  }

  /** An application can copy a row by inserting its entity with a new identifier. */
  @Override
  public boolean onPreInsert(PreInsertEvent event) {
    IDENTIFIERS.remove(event.getEntity());
    return false; // no veto
  }
}
