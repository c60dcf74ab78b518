"""Django REST framework."""

import time
from types import SimpleNamespace
from typing import Any

from django.db import transaction
from django.urls import path
from django_site import Page, authz, health
from django_views import RESOURCE, job
from page_types import PAGE
from rest_framework.authentication import BaseAuthentication
from rest_framework.request import Request
from rest_framework.response import Response

from remit_client.rest_framework import ViewPermissions


class HeaderAuthentication(BaseAuthentication):
    def authenticate(self, request: Request) -> tuple[object, None] | None:
        return (SimpleNamespace(is_authenticated=True), None) if "X-User" in request.headers else None

    def authenticate_header(self, request: Request) -> str:
        return "X-User"


# Importing the views loads the authentication class.
from rest_framework.generics import GenericAPIView  # noqa: E402

private = ViewPermissions(authz, PAGE, read="page.read")
hidden = ViewPermissions(authz, PAGE, read="page.read", not_found=True)
public = ViewPermissions(authz, PAGE, read="page.read", anonymous=True)


class Detail(GenericAPIView):
    queryset = Page.objects.all()
    lookup_field = "id"

    def get(self, request: Request, **_: Any) -> Response:
        return Response(self.get_object().id)


class Guarded(Detail):
    @authz.requires("page.read", RESOURCE)
    def get(self, request: Request, **_: Any) -> Response:
        authz.authorizer(request).require(PAGE, "page.read", self.get_object())
        return Response()


class InTransaction(Detail):
    @transaction.atomic
    def get(self, request: Request, **_: Any) -> Response:
        row = self.get_object()
        time.sleep(0.02)
        authz.authorizer(request).require(PAGE, "page.read", row)
        return Response()


class List(GenericAPIView):
    queryset = Page.objects.order_by("id")
    permission_classes = (private.permission_class,)
    filter_backends = (private.filter_backend,)

    def get(self, request: Request, **_: Any) -> Response:
        return Response([row.id for row in self.filter_queryset(self.get_queryset())])


urlpatterns = [
    path("ws/<ws>/guarded/<id>", Guarded.as_view()),
    path("ws/<int:ws>/pages/<int:id>", InTransaction.as_view()),
    path("ws/<int:ws>/hidden/<int:id>", Detail.as_view(permission_classes=[hidden.permission_class])),
    path("ws/<int:ws>/public/<int:id>", Detail.as_view(permission_classes=[public.permission_class])),
    path("ws/<int:ws>/pages", List.as_view()),
    path("jobs/<int:user>/<int:ws>/<int:id>", job),
    path("health", health),
]
