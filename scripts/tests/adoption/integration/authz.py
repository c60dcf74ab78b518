"""Replaces django-filer's object permissions. Add AuthorizationMiddleware, and call install in an AppConfig's ready."""

from django.contrib.auth.models import User
from django.db import connection
from django.db.models import Q
from django.http import HttpRequest
from filer.models import BaseImage, File, Folder, FolderPermission
from remit_client import Remit
from remit_client.django import Authorization
from resource_types import FILE, FOLDER

remit = Remit()
authz = Authorization(remit, db=connection, user_subject=lambda user: f"user:{user.pk}")


def denied_ids(user: User, action: str) -> set[int]:
    applies = Q(user=user) | Q(group__user=user) | Q(everybody=True)
    ids = set()
    for entry in FolderPermission.objects.filter(applies, **{f"can_{action}": FolderPermission.DENY}):
        if not entry.folder:
            return set(Folder.objects.values_list("id", flat=True))
        ids.add(entry.folder_id)
        if entry.type != FolderPermission.THIS:
            ids.update(entry.folder.get_descendants_ids())
    return ids


def has_permission(item: File | Folder, request: HttpRequest, action: str) -> bool:
    user = request.user
    if not isinstance(user, User):
        return False
    kind, folder_id = (FOLDER, item.id) if isinstance(item, Folder) else (FILE, item.folder_id)
    [held] = authz.authorizer(request).permissions_many(kind if item.id else kind.unsaved(), [item])
    return "own" in held or (action in held and folder_id not in denied_ids(user, action))


def readable_ids(_manager: object, user: User) -> set[int]:
    authorizer = authz.for_user(user)
    ids = set(Folder.objects.filter(authorizer.where(FOLDER, "read", Folder)).values_list("id", flat=True))
    return ids if authorizer.check_path("own", "/") else ids - denied_ids(user, "read")


def install() -> None:
    for model in File, BaseImage, Folder:
        model.has_generic_permission = has_permission
    type(FolderPermission.objects).get_read_id_list = readable_ids
