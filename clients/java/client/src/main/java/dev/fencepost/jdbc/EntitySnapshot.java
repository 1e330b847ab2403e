package dev.fencepost.jdbc;

import static org.hibernate.bytecode.enhance.spi.LazyPropertyInitializer.UNFETCHED_PROPERTY;

import java.util.stream.IntStream;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.persister.entity.EntityPersister;

/** The values of a detached entity, whose changes no session tracks. */
@SuppressWarnings("ReferenceEquality") // Hibernate's placeholders and collections are compared by identity.
final class EntitySnapshot {
  private final Object entity;
  private final EntityPersister persister;
  private final Object[] values;

  EntitySnapshot(SessionImplementor session, Object entity) {
    this.entity = entity;
    persister = session.getEntityPersister(null, entity);
    values = persister.getValues(entity);
    for (int at = 0; at < values.length; at++) {
      if (isComparable(at)) values[at] = persister.getPropertyTypes()[at].deepCopy(values[at], session.getFactory());
    }
  }

  boolean hasChanged() {
    var current = persister.getValues(entity);
    return IntStream.range(0, values.length).anyMatch(at -> differs(at, current[at]));
  }

  private boolean isComparable(int at) {
    return persister.getPropertyCheckability()[at] && values[at] != UNFETCHED_PROPERTY;
  }

  private boolean differs(int at, Object current) {
    var type = persister.getPropertyTypes()[at];
    if (!type.isCollectionType()) return isComparable(at) && !type.isSame(values[at], current);
    return current != values[at] || (current instanceof PersistentCollection<?> collection && collection.isDirty());
  }
}
