"""An authentication backend that answers `user.has_perm(permission, row)`."""

from collections.abc import Callable, Mapping
from typing import Any, ClassVar

from asgiref.sync import sync_to_async
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured, PermissionDenied
from django.utils.module_loading import import_string

from ._authorizer import Authorizer
from ._caller import NotAuthenticatedError
from .typed import ResourceType


class Backend:
    """It has no `get_user`, so that Django's test client never signs a user in with it."""

    types: ClassVar[Mapping[type | str, ResourceType[Any, Any, Any]]]
    authorizer_of: ClassVar[Callable[[Any], Authorizer]]

    def __init__(self) -> None:
        # Django stops at the first backend that allows. It creates all of them before it asks one.
        for path in settings.AUTHENTICATION_BACKENDS:
            other = import_string(path)
            if other is type(self):
                return
            if not issubclass(other, Backend):
                raise ImproperlyConfigured(
                    f"{path} could overrule remit's denials: move remit's backend to the top of AUTHENTICATION_BACKENDS"
                )

    def authenticate(self, request: object, **credentials: object) -> None:
        return None

    async def aauthenticate(self, request: object, **credentials: object) -> None:
        return None

    def has_perm(self, user: Any, permission: str, obj: Any = None) -> bool:
        kind = self._type_of(obj)
        if kind is None or permission not in kind._permissions:
            return False
        try:
            allowed = type(self).authorizer_of(user).check(kind.unsaved() if obj.pk is None else kind, permission, obj)
        except NotAuthenticatedError:
            allowed = False
        if not allowed:
            raise PermissionDenied  # after False, Django would ask the next backend
        return True

    async def ahas_perm(self, user: Any, permission: str, obj: Any = None) -> bool:
        return await sync_to_async(self.has_perm)(user, permission, obj)

    def _type_of(self, row: object) -> ResourceType[Any, Any, Any] | None:
        for model in row.__class__.__mro__:  # unlike type(), it sees through a lazy object
            label = getattr(getattr(model, "_meta", None), "label", "")
            if kind := self.types.get(model) or self.types.get(label):
                return kind
        return None
