"""Reloads the entities that a session has loaded under the current token, because their own holder may have written.

These entities are usually current, and the program may rely on them. So this reload keeps a value that it cannot read
again, and replaces only a value that has changed.

This reload never changes an entity's version. old_versions.py explains why.
"""

import sys
from typing import Any

from .entities import Loaded, has_new_version, loaded_entities, try_reload
from .mutable_values import equal, may_be_changed, watch
from .old_versions import keep_old_version
from .support import warn_once

# With this many entities, the reload takes longer than the rest of a short call.
_COSTLY_ENTITIES = 100


def others_than(older: list[Loaded], session: Any, engine: Any) -> list[Loaded]:
    """Returns the entities that were loaded under the token, and starts to watch for changes in place."""
    watch(session)
    excluded = {id(each.entity) for each in older}
    return loaded_entities(
        session, engine, [each for each in session.identity_map.values() if id(each) not in excluded]
    )


def reload_again(session: Any, connection: Any, entities: list[Loaded]) -> None:
    if len(entities) >= _COSTLY_ENTITIES:
        warn_once(
            f"A session holds {_COSTLY_ENTITIES} or more entities, and each call of fenced or fence reloads them all. "
            "Keep the session small, or pass reload_once=True if their rows change only through these entities."
        )
    reload_changes(session, connection, entities)


def reload_changes(session: Any, connection: Any, entities: list[Loaded]) -> None:
    if not entities:
        return
    unsaved = {(state, name) for _, state, values in entities for name in values if may_be_changed(state, name)}
    references = [_references_of(each.state) for each in entities]
    reloaded = try_reload(session, connection, entities, warns=False)
    if not reloaded or any(each.state.expired for each in entities):
        warn_once(
            "The guard could not reload an entity, which may therefore miss a write under this lease. If its row is "
            "deleted, expunge it. If its row needs a role, schema or tenant, set that in an after_begin listener."
        )
    put_back = sys.modules["sqlalchemy.orm.attributes"].set_committed_value
    for loaded, old_references in zip(entities, references, strict=True):
        entity, state, values = loaded
        # A separate query for the version could miss a write that the reload then sees.
        if has_new_version(loaded):
            keep_old_version(session, loaded, old_references)
        for name, old in values.items():
            if old is state.dict[name]:
                continue
            if equal(old, state.dict[name]):
                # The program may still hold the old object, and change it later.
                put_back(entity, name, old)
            elif (state, name) in unsaved:
                put_back(entity, name, old)
                warn_once(
                    f"{state.mapper.attrs[name]} differs from its row, but may have an unsaved change, so the guard "
                    "has kept it. Call session.refresh after the fence, and change it there."
                )


def _references_of(state: Any) -> dict[str, Any]:
    """Returns the loaded and unchanged references, which a reload may point to other rows."""
    names = [each.key for each in state.mapper.relationships if not each.uselist and each.key in state.dict]
    return {name: state.dict[name] for name in state.unmodified_intersection(names)}
