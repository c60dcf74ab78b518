"""Django with synchronous views."""

import time

from django.db import transaction
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.urls import path
from django_site import Page, authz, health
from page_types import PAGE

RESOURCE = "/ws/{ws}/page/{id}"


@authz.requires("page.read", RESOURCE)
def guarded(request: HttpRequest, ws: str, id: str) -> HttpResponse:
    authz.authorizer(request).require(PAGE, "page.read", Page.objects.get(id=id))
    return HttpResponse()


@transaction.atomic
def page(request: HttpRequest, ws: int, id: int) -> HttpResponse:
    row = Page.objects.get(id=id)
    time.sleep(0.02)
    authz.authorizer(request).require(PAGE, "page.read", row)
    return HttpResponse()


def empty(request: HttpRequest, ws: int, id: int) -> HttpResponse:
    return HttpResponse()


def pages(request: HttpRequest, ws: int) -> HttpResponse:
    readable = authz.authorizer(request).where(PAGE, "page.read", Page)
    return JsonResponse([row.id for row in Page.objects.filter(readable).order_by("id")], safe=False)


def job(request: HttpRequest, user: int, ws: int, id: int) -> HttpResponse:
    allowed = authz.job(f"user:{user}", f"/ws/{ws}").check(PAGE, "page.read", Page.objects.get(id=id))
    return JsonResponse(allowed, safe=False)


urlpatterns = [
    path("ws/<ws>/guarded/<id>", guarded),
    path("ws/<int:ws>/pages/<int:id>", page),
    path("ws/<int:ws>/hidden/<int:id>", authz.requires("page.read", RESOURCE, not_found=True)(empty)),
    path("ws/<int:ws>/public/<int:id>", authz.requires("page.read", RESOURCE, anonymous=True)(empty)),
    path("ws/<int:ws>/pages", pages),
    path("jobs/<int:user>/<int:ws>/<int:id>", job),
    path("health", health),
]
