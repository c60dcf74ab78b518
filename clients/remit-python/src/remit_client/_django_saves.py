"""Shows the rows that a handler saves to a check, before they reach the database."""

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from contextvars import ContextVar
from typing import Any
from weakref import WeakKeyDictionary, WeakMethod

from django.core.exceptions import ValidationError
from django.db.models.signals import pre_save

SaveCheck = Callable[[Any, str], None]
"""Receives a model instance and the alias of its database, and raises an error to prevent the save."""

_handler_checks: ContextVar[tuple[SaveCheck, ...]] = ContextVar("remit_save_checks", default=())
# The key is a row's _state, because rows compare by primary key. An attribute of the row would be pickled with it.
_row_checks: WeakKeyDictionary[object, list[WeakMethod[SaveCheck]]] = WeakKeyDictionary()


def checking_saves(handler: Callable[..., Any], check: SaveCheck) -> Callable[..., Any]:
    # Receivers run in order. Connecting this late lets those of the application fill in their columns first.
    pre_save.connect(_before_save)

    def checked_handler(*args: object, **kwargs: object) -> Any:
        previous = _handler_checks.set((*_handler_checks.get(), check))
        try:
            return handler(*args, **kwargs)
        finally:
            _handler_checks.reset(previous)

    return checked_handler


def check_saves_of(instance: Any, method: SaveCheck) -> None:
    """Check the saves of one instance, for as long as the method's object lives."""
    pre_save.connect(_before_save)
    _row_checks.setdefault(instance._state, []).append(WeakMethod(method))


def _before_save(instance: Any, using: str, **_: object) -> None:
    of_row = [reference() for reference in _row_checks.get(instance._state, ())]
    for check in dict.fromkeys([*_handler_checks.get(), *of_row]):
        if check is not None:
            check(instance, using)


def stored_row(instance: Any, using: str) -> Any:
    """Return the row that saving the instance would replace, or None. A request can have changed the primary key."""
    if instance.pk is None:
        return None
    return type(instance)._base_manager.using(using).filter(pk=instance.pk).first()


def row_from(model: Any, data: Mapping[str, object], columns: Collection[str]) -> object:
    """Return a new instance with only the data's own fields. Nested and many-to-many data is saved separately."""
    row = model()
    fields = {name: field for field in model._meta.concrete_fields for name in (field.name, field.attname)}
    for name, value in data.items():
        field = fields.get(name)
        if field is None or (field.is_relation and isinstance(value, Mapping)):
            continue
        if name in columns and isinstance(value, str):  # Django also saves "7" in an integer column
            with suppress(ValidationError):  # the check reports the value
                value = field.to_python(value)
        setattr(row, name, value)
    return row
