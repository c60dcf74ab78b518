"""Django REST framework integration: a permission class and a filter backend."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any, ClassVar, Generic, TypeVar

from django.core.exceptions import ImproperlyConfigured
from django.http import Http404
from rest_framework.exceptions import APIException, NotFound, PermissionDenied
from rest_framework.permissions import NOT, SAFE_METHODS, BasePermission, BasePermissionMetaclass, SingleOperandHolder

from ._authorization import require_flags
from ._authorizer import Authorizer
from ._caller import NotAuthenticatedError, is_translated, response_status
from ._django_authorization import Authorization
from ._django_saves import check_saves_of, checking_saves, row_from, stored_row
from ._model_table import _mentions
from ._rest_errors import api_error
from ._rest_hooks import before_handler, before_success, collecting_object_checks, deny_with, reuse_row
from .typed import AccessDeniedError, ResourceType

__all__ = ["ViewPermissions"]

P = TypeVar("P", bound=str)

_ROW_ACTIONS = ("retrieve", "update", "partial_update", "destroy")
_STANDARD_ACTIONS = (None, "list", "create", "metadata", *_ROW_ACTIONS)


class ViewPermissions(Generic[P]):
    """Says which permission each operation on a generated type needs. One without a permission is denied.

        pages = ViewPermissions(authz, PAGE, read="page.read", create="page.create", update="page.edit")

        class Pages(ModelViewSet):
            permission_classes = [pages.permission_class]
            filter_backends = [pages.filter_backend]

    `permission_class` combines with other classes through `|`, `&` and `~`. The filter backend applies in any case.

    Args:
        create: It is checked on each new row, and in the new place of a row whose path or parents change.
        update: It is checked on the row as it was, and again if the values for its conditions change.
        actions: The permissions of a view set's extra actions, by name.
        new_columns: Receives the request and the route's parameters, and returns the columns that `perform_create`
            adds to a new row, such as its workspace.
        anonymous, not_found: As for `Authorization.requires`.
    """

    def __init__(
        self,
        authorization: Authorization,
        kind: ResourceType[Any, P, Any],
        *,
        read: P,
        create: P | None = None,
        update: P | None = None,
        delete: P | None = None,
        actions: Mapping[str, P] | None = None,
        new_columns: Callable[..., Mapping[str, object]] | None = None,
        anonymous: bool = False,
        not_found: bool | None = None,
    ) -> None:
        require_flags(anonymous=anonymous, not_found=not_found)
        self._authorization = authorization
        self._kind = kind
        self._read = read
        self._update = update
        self._by_method = {"PUT": update, "PATCH": update, "DELETE": delete}
        self._actions = dict(actions or {})
        self._create = self._actions.get("create", create)
        self._new_columns = new_columns
        self._anonymous = anonymous
        self._not_found = not_found
        for permission in (read, create, update, delete, *self._actions.values()):
            if permission is not None:
                kind._declared(permission)
        self.permission_class: Any = type("RemitPermission", (_Permission,), {"rules": self})
        self.filter_backend: Any = type("RemitFilter", (_Filter,), {"rules": self})

    @contextmanager
    def _authorizing(self, request: Any) -> Iterator[Authorizer]:
        try:
            authorizer = self._authorization.authorizer(request, anonymous=self._anonymous, not_found=self._not_found)
            authorizer._caller.require_subject()
            yield authorizer
        except Exception as error:
            if not is_translated(error):
                raise
            raise api_error(response_status(error)) from error

    def _configured_permission(self, request: Any, view: Any) -> P | None:
        action = getattr(view, "action", None)
        if action in self._actions or action not in _STANDARD_ACTIONS:
            return self._actions.get(str(action))
        if request.method in SAFE_METHODS:
            return self._read
        if _is_detail(view):
            return self._by_method.get(request.method)
        return self._create if request.method == "POST" else None

    def _permission_for(self, authorizer: Authorizer, request: Any, view: Any) -> P:
        permission = self._configured_permission(request, view)
        if permission is None:
            operation = getattr(view, "action", None) or request.method
            raise authorizer._caller.denial(AccessDeniedError(f"a permission for {operation}", ""))
        return permission

    def _admits(self, request: Any, view: Any) -> bool:
        """`|` asks again from inside `get_object`, which the check itself calls, so the view remembers the decision."""
        decisions = vars(view).setdefault("_remit_decisions", {})
        key = (self, request.method)  # the browsable API and OPTIONS also ask about other methods
        if key in decisions:
            return bool(decisions[key])
        loaded: list[object] = []
        with collecting_object_checks(view, loaded):
            is_admitted = _passes(view, partial(self._check_view, request, view))
        decisions[key] = is_admitted
        for row in loaded:
            view.check_object_permissions(request, row)
        if not is_admitted and not loaded and request.method != "OPTIONS":
            self._guard_denied(request, view)
        return is_admitted

    def _guard_denied(self, request: Any, view: Any) -> None:
        """Another class can still admit the request, and one that checks only rows admits any that loads none."""
        if not hasattr(view, "get_object"):
            return
        if _is_detail(view):
            before_handler(view, request.method.lower(), view.get_object)
        elif _lists_rows(request, view) and self.filter_backend in view.filter_backends:
            permission = self._configured_permission(request, view) or self._read
            before_success(view, partial(self._require_filtered, view, permission))

    def _check_view(self, request: Any, view: Any) -> None:
        with self._authorizing(request) as authorizer:
            permission = self._permission_for(authorizer, request, view)
            action = getattr(view, "action", None)
            name = type(view).__name__
            if _is_detail(view):
                # A handler might never call get_object, and an overridden one might not check the row.
                row = _load_row(authorizer, permission, view)
                authorizer.require(self._kind, permission, row)
                if request.method in ("GET", "HEAD"):
                    reuse_row(view, row, self.permission_class)
                if request.method in ("POST", "PUT", "PATCH") and hasattr(row, "_meta"):
                    is_update = action in _STANDARD_ACTIONS
                    _Writes(self, request, type(row), is_update).watch(view)
            elif request.method == "POST" and action in (None, "create"):
                writes = _Writes(self, request, view.get_queryset().model, is_update=False)
                # A handler can also insert without save, as bulk_create does.
                for data in self._new_rows(request, view):
                    writes.check_new(data)
                writes.watch(view)
            elif request.method not in SAFE_METHODS and action != "metadata":
                raise ImproperlyConfigured(
                    f"{name}.{action} has no row on which to check {permission}: "
                    "give it its own permission_classes, and protect it with Authorization.requires"
                )
            elif _lists_rows(request, view):
                if self.filter_backend not in view.filter_backends:
                    raise ImproperlyConfigured(f"{name} would list all rows: add filter_backend to its filter_backends")
                before_success(view, partial(self._require_filtered, view, permission))

    def _require_filtered(self, view: Any, permission: str) -> None:
        """Only the filter checks the permission of a list."""
        if any(key[:2] == (self, permission) for key in _conditions_of(view)):
            return
        handler = getattr(view, "action", None) or "get"
        raise ImproperlyConfigured(
            f"{type(view).__name__}.{handler} has not checked {permission}: pass its rows through filter_queryset, "
            "or if it lists none, give it its own permission_classes, and protect it with Authorization.requires"
        )

    def _check_row(self, request: Any, view: Any, row: object) -> None:
        with self._authorizing(request) as authorizer:
            authorizer.require(self._kind, self._permission_for(authorizer, request, view), row)
        # In `IsOwner | permission_class`, the first check comes from inside the handler, too late to wrap that.
        writes = _writes_of(view).get((self, request.method))
        if writes is not None and hasattr(row, "_meta"):
            writes.watch_row(row)

    def _new_rows(self, request: Any, view: Any) -> list[Mapping[str, object]]:
        serializer = view.get_serializer(data=request.data)
        serializer.is_valid(raise_exception=True)
        added = self._new_columns(request, **view.kwargs) if self._new_columns else {}
        validated = serializer.validated_data
        rows = validated if isinstance(validated, list) else [validated]
        return [{**data, **added} for data in rows]

    def _filter(self, request: Any, queryset: Any, view: Any) -> Any:
        with self._authorizing(request) as authorizer:
            permission = self._read
            if not _is_detail(view):
                permission = self._actions.get(getattr(view, "action", ""), permission)
            # A view lives for one request, in which get_object can filter several times.
            conditions = _conditions_of(view)
            key = (self, permission, queryset.model)
            if key not in conditions:
                conditions[key] = authorizer.where(self._kind, permission, queryset.model)
            return queryset.filter(conditions[key])


class _Writes:
    """Checks the rows of a model that one request saves."""

    def __init__(self, rules: ViewPermissions[Any], request: Any, model: Any, is_update: bool) -> None:
        self._rules = rules
        self._request = request
        self._model = model
        self._is_update = is_update
        self._columns = [name for name, _ in _mentions(rules._kind.table)]
        self._allowed_new: list[list[object]] = []

    def watch(self, view: Any) -> None:
        """REST framework looks up the handler after it has checked the permissions."""
        _writes_of(view)[self._rules, self._request.method] = self
        method = self._request.method.lower()
        if hasattr(view, method):
            setattr(view, method, checking_saves(getattr(view, method), self._check_save))

    def watch_row(self, row: object) -> None:
        check_saves_of(row, self._check_save)

    def check_new(self, data: Mapping[str, object]) -> None:
        self._require_create(row_from(self._model, data, self._columns))

    def _check_save(self, instance: Any, using: str) -> None:
        if not isinstance(instance, self._model._meta.concrete_model):
            return
        stored = stored_row(instance, using)
        if stored is None:
            self.check_new(vars(instance))
            return
        kind = self._rules._kind
        if self._is_update or instance._state.adding:  # an instance with another row's primary key overwrites it
            self._require(kind, self._rules._update, stored)
        # The instance can have deferred fields, and cached attributes that belong to its old place.
        changed = row_from(self._model, vars(stored) | vars(instance), self._columns)
        with self._rules._authorizing(self._request) as authorizer, authorizer._caller.calling():
            old_path, old_parents, old_values = kind._bind(stored, None)
            path, parents, values = kind._bind(changed, None)
        if (path, parents) != (old_path, old_parents):
            self._require_create(changed)  # a grant on the row itself must not allow taking it anywhere
        if self._is_update and values != old_values:
            self._require(kind, self._rules._update, changed)

    def _require_create(self, row: object) -> None:
        # The authorizer cannot remember this decision, because an unsaved row gets a new ID in each check.
        columns = [getattr(row, name, None) for name in self._columns if name != self._model._meta.pk.name]
        if columns not in self._allowed_new:
            self._require(self._rules._kind.unsaved(), self._rules._create, row)
            self._allowed_new.append(columns)

    def _require(self, kind: ResourceType[Any, Any, Any], permission: str | None, row: object) -> None:
        with self._rules._authorizing(self._request) as authorizer:
            if permission is None:
                raise authorizer._caller.denial(AccessDeniedError("a permission for saving the row", ""))
            authorizer.require(kind, permission, row)


class _PermissionMetaclass(BasePermissionMetaclass):  # type: ignore[misc]
    def __invert__(self) -> Any:
        return SingleOperandHolder(NOT, type(self.__name__, (self,), {"is_negated": True}))


class _Permission(BasePermission, metaclass=_PermissionMetaclass):  # type: ignore[misc]
    rules: ClassVar[ViewPermissions[Any]]
    is_negated: ClassVar[bool] = False

    def has_permission(self, request: Any, view: Any) -> bool:
        if self.is_negated and self.rules._configured_permission(request, view) is None:
            raise PermissionDenied  # `~` would allow everybody what nothing has checked
        return self.rules._admits(request, view)

    def has_object_permission(self, request: Any, view: Any, obj: object) -> bool:
        return _passes(view, partial(self.rules._check_row, request, view, obj))


class _Filter:
    """It does not extend `BaseFilterBackend`, whose module cannot be imported before Django has its settings."""

    rules: ClassVar[ViewPermissions[Any]]

    def filter_queryset(self, request: Any, queryset: Any, view: Any) -> Any:
        return self.rules._filter(request, queryset, view)

    def get_schema_operation_parameters(self, view: Any) -> list[object]:
        return []

    def get_schema_fields(self, view: Any) -> list[object]:
        return []


def _passes(view: Any, check: Callable[[], None]) -> bool:
    """Only a denial is False. A failure stays an error, or `~` would allow requests during an outage."""
    try:
        check()
    except APIException as error:
        if not isinstance(error.__cause__, AccessDeniedError | NotAuthenticatedError):
            raise
        deny_with(view, error)
        return False
    return True


def _conditions_of(view: Any) -> dict[tuple[object, str, object], Any]:
    """Return the conditions that have filtered the view's rows, by their rules, permission and model."""
    conditions: dict[tuple[object, str, object], Any] = vars(view).setdefault("_remit_conditions", {})
    return conditions


def _writes_of(view: Any) -> dict[tuple[object, str], _Writes]:
    """Return what watches the view's saves, by its rules and the request's method."""
    writes: dict[tuple[object, str], _Writes] = vars(view).setdefault("_remit_writes", {})
    return writes


def _is_detail(view: Any) -> bool:
    if not hasattr(view, "get_object"):
        name = type(view).__name__
        raise ImproperlyConfigured(f"{name} is not a generic view: protect its methods with Authorization.requires")
    # The route's parameters are the last resort: /workspaces/<pk>/pages is a list, and get_object can use any name.
    action = getattr(view, "action", None)
    if action in ("list", "create", *_ROW_ACTIONS):
        return action in _ROW_ACTIONS
    if getattr(view, "detail", None) is not None:
        return bool(view.detail)
    handles_rows = any(hasattr(view, name) for name in _ROW_ACTIONS)
    handles_lists = hasattr(view, "create" if view.request.method == "POST" else "list")
    if handles_rows != handles_lists:
        return handles_rows
    return (view.lookup_url_kwarg or view.lookup_field) in view.kwargs or _has_own_lookup(view)


def _has_own_lookup(view: Any) -> bool:
    from rest_framework.generics import GenericAPIView  # it needs Django's settings

    return type(view).get_object is not GenericAPIView.get_object


def _load_row(authorizer: Authorizer, permission: str, view: Any) -> Any:
    """Without a row, the request ends, whatever other permission classes say."""
    try:
        return view.get_object()
    except Http404 as error:
        caller = authorizer._caller
        if caller.is_anonymous or caller.not_found:  # a response that differs from a denial would tell which rows exist
            denial = caller.denial(AccessDeniedError(permission, ""))
            raise api_error(response_status(denial)) from None
        raise NotFound(*error.args) from error  # the browsable API checks again, and does not catch Http404


def _lists_rows(request: Any, view: Any) -> bool:
    """REST framework checks permissions before it rejects a method that the view lacks."""
    return request.method in ("GET", "HEAD") and hasattr(view, "get")
