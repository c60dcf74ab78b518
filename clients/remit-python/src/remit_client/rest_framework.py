"""Django REST framework integration: a permission class and a filter backend."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, ClassVar, Generic, TypeVar

from django.core.exceptions import ImproperlyConfigured
from rest_framework.permissions import SAFE_METHODS, BasePermission

from ._authorization import require_flags
from ._authorizer import Authorizer
from ._caller import is_translated, response_status
from ._django_authorization import Authorization
from ._model_table import _mentions
from ._rest_errors import api_error
from .typed import AccessDeniedError, ResourceType

__all__ = ["ViewPermissions"]

P = TypeVar("P", bound=str)

_STANDARD_ACTIONS = (None, "list", "retrieve", "create", "update", "partial_update", "destroy", "metadata")


class ViewPermissions(Generic[P]):
    """Says which permission each operation on a generated type needs. One without a permission is denied.

        pages = ViewPermissions(authz, PAGE, read="page.read", create="page.create", update="page.edit")

        class Pages(ModelViewSet):
            permission_classes = [pages.permission_class]
            filter_backends = [pages.filter_backend]

    Args:
        create: It is checked on an unsaved row with the serializer's validated data.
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
        self._create = create
        self._by_method = {"PUT": update, "PATCH": update, "DELETE": delete}
        self._actions = dict(actions or {})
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

    def _permission_for(self, authorizer: Authorizer, request: Any, view: Any) -> P:
        action = getattr(view, "action", None)
        permission: P | None
        if action in self._actions or action not in _STANDARD_ACTIONS:
            permission = self._actions.get(str(action))
        elif request.method in SAFE_METHODS:
            permission = self._read
        elif _is_detail(view):
            permission = self._by_method.get(request.method)
        else:
            permission = self._create if request.method == "POST" else None
        if permission is None:
            raise authorizer._caller.denial(AccessDeniedError(f"a permission for {action or request.method}", ""))
        return permission

    def _check_view(self, request: Any, view: Any) -> None:
        with self._authorizing(request) as authorizer:
            permission = self._permission_for(authorizer, request, view)
            action = getattr(view, "action", None)
            name = type(view).__name__
            if _is_detail(view):
                # A handler might never call get_object, and an overridden one might not check the row.
                authorizer.require(self._kind, permission, view.get_object())
            elif request.method == "POST" and action in (None, "create"):
                self._check_creation(authorizer, permission, request, view)
            elif request.method not in SAFE_METHODS and action != "metadata":
                raise ImproperlyConfigured(
                    f"{name}.{action} has no row on which to check {permission}: "
                    "give it its own permission_classes, and protect it with Authorization.requires"
                )
            elif _lists_rows(request, view) and self.filter_backend not in view.filter_backends:
                raise ImproperlyConfigured(f"{name} would list all rows: add filter_backend to its filter_backends")

    def _check_row(self, request: Any, view: Any, row: object) -> None:
        with self._authorizing(request) as authorizer:
            authorizer.require(self._kind, self._permission_for(authorizer, request, view), row)

    def _check_creation(self, authorizer: Authorizer, permission: P, request: Any, view: Any) -> None:
        model = view.get_queryset().model
        checked: list[list[object]] = []

        def check(data: Mapping[str, object]) -> None:
            row = _unsaved_row(model, data)
            columns = [
                getattr(row, name, None) for name, _ in _mentions(self._kind.table) if name != model._meta.pk.name
            ]
            if columns not in checked:
                authorizer.require(self._kind.unsaved(), permission, row)
                checked.append(columns)

        serializer = view.get_serializer(data=request.data)
        serializer.is_valid(raise_exception=True)
        added = self._new_columns(request, **view.kwargs) if self._new_columns else {}
        validated = serializer.validated_data
        for data in validated if isinstance(validated, list) else [validated]:
            check({**data, **added})
        if hasattr(view, "perform_create"):
            self._check_before_insert(request, view, check)

    def _check_before_insert(self, request: Any, view: Any, check: Callable[[Mapping[str, object]], None]) -> None:
        """Check the row again if `perform_create` passes other columns to `save` than those that were checked."""
        perform_create = view.perform_create

        def checked_perform_create(serializer: Any) -> Any:
            single = getattr(serializer, "child", serializer)
            create = single.create

            def checked_create(data: Mapping[str, object]) -> Any:
                with self._authorizing(request):
                    check(data)
                return create(data)

            single.create = checked_create
            return perform_create(serializer)

        view.perform_create = checked_perform_create

    def _filter(self, request: Any, queryset: Any, view: Any) -> Any:
        with self._authorizing(request) as authorizer:
            permission = self._read
            if not _is_detail(view):
                permission = self._actions.get(getattr(view, "action", ""), permission)
            # A view lives for one request, in which get_object can filter several times.
            conditions = vars(view).setdefault("_remit_conditions", {})
            key = (self, permission, queryset.model)
            if key not in conditions:
                conditions[key] = authorizer.where(self._kind, permission, queryset.model)
            return queryset.filter(conditions[key])


class _Permission(BasePermission):  # type: ignore[misc]
    rules: ClassVar[ViewPermissions[Any]]

    def has_permission(self, request: Any, view: Any) -> bool:
        self.rules._check_view(request, view)
        return True

    def has_object_permission(self, request: Any, view: Any, obj: object) -> bool:
        self.rules._check_row(request, view, obj)
        return True


class _Filter:
    """It does not extend `BaseFilterBackend`, whose module cannot be imported before Django has its settings."""

    rules: ClassVar[ViewPermissions[Any]]

    def filter_queryset(self, request: Any, queryset: Any, view: Any) -> Any:
        return self.rules._filter(request, queryset, view)

    def get_schema_operation_parameters(self, view: Any) -> list[object]:
        return []

    def get_schema_fields(self, view: Any) -> list[object]:
        return []


def _is_detail(view: Any) -> bool:
    if not hasattr(view, "get_object"):
        name = type(view).__name__
        raise ImproperlyConfigured(f"{name} is not a generic view: protect its methods with Authorization.requires")
    # The route of a list can have a parameter with the lookup's name, as in /workspaces/<pk>/pages.
    action = getattr(view, "action", None)
    if action in ("list", "create") or getattr(view, "detail", None) is False:
        return False
    if action is None and hasattr(view, "list") and not hasattr(view, "retrieve"):
        return False
    return (view.lookup_url_kwarg or view.lookup_field) in view.kwargs


def _lists_rows(request: Any, view: Any) -> bool:
    """REST framework checks permissions before it rejects a method that the view lacks."""
    return request.method in ("GET", "HEAD") and hasattr(view, "get")


def _unsaved_row(model: Any, data: Mapping[str, object]) -> object:
    """Return a model instance with the data's own columns. Nested and many-to-many data is saved separately."""
    row = model()
    fields = {name: field for field in model._meta.concrete_fields for name in (field.name, field.attname)}
    for name, value in data.items():
        field = fields.get(name)
        if field is not None and not (field.is_relation and isinstance(value, Mapping)):
            setattr(row, name, value)
    return row
