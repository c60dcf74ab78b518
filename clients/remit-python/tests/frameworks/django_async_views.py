"""Django with async views."""

import asyncio

from asgiref.sync import sync_to_async
from django.db import transaction
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.urls import path
from django_site import Page, authz, health
from page_types import PAGE

RESOURCE = "/ws/{ws}/page/{id}"


@authz.requires("page.read", RESOURCE)
async def guarded(request: HttpRequest, ws: str, id: str) -> HttpResponse:
    access = await authz.aauthorizer(request)
    await access.require(PAGE, "page.read", await Page.objects.aget(id=id))
    return HttpResponse()


async def page(request: HttpRequest, ws: int, id: int) -> HttpResponse:
    access = await authz.aauthorizer(request)
    atomic = transaction.atomic()  # it has no async form
    await sync_to_async(atomic.__enter__)()
    try:
        row = await Page.objects.aget(id=id)
        await asyncio.sleep(0.02)
        await access.require(PAGE, "page.read", row)
    finally:
        await sync_to_async(atomic.__exit__)(None, None, None)
    return HttpResponse()


async def empty(request: HttpRequest, ws: int, id: int) -> HttpResponse:
    return HttpResponse()


async def pages(request: HttpRequest, ws: int) -> HttpResponse:
    access = await authz.aauthorizer(request)
    readable = await access.where(PAGE, "page.read", Page)
    return JsonResponse([row.id async for row in Page.objects.filter(readable).order_by("id")], safe=False)


async def job(request: HttpRequest, user: int, ws: int, id: int) -> HttpResponse:
    row = await Page.objects.aget(id=id)
    return JsonResponse(await authz.ajob(f"user:{user}", f"/ws/{ws}").check(PAGE, "page.read", row), safe=False)


urlpatterns = [
    path("ws/<ws>/guarded/<id>", guarded),
    path("ws/<int:ws>/pages/<int:id>", page),
    path("ws/<int:ws>/hidden/<int:id>", authz.requires("page.read", RESOURCE, not_found=True)(empty)),
    path("ws/<int:ws>/public/<int:id>", authz.requires("page.read", RESOURCE, anonymous=True)(empty)),
    path("ws/<int:ws>/pages", pages),
    path("jobs/<int:user>/<int:ws>/<int:id>", job),
    path("health", health),
]
