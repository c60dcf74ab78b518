"""Django's authorization, on the rows of a test's transaction."""

import warnings
from unittest.mock import patch

import pytest
import tracker_site
from django.contrib.auth import get_backends
from django.core.exceptions import ImproperlyConfigured, PermissionDenied
from django.http import HttpResponse, JsonResponse
from django.test import RequestFactory, override_settings
from django.urls import path
from django.views import View
from tracker_site import Issue, User, authorization, client_of, connection, execute, remit

from remit_client import UnavailableError
from remit_client.django import Authorization
from resource_types import ISSUE

authz = authorization()
may_read = authz.requires("issue.read", ISSUE, row=lambda request, pk: Issue.objects.get(pk=pk))
RemitBackend = authz.backend({"tracker.Issue": ISSUE})


def checked(request, pk):
    authz.authorizer(request).require(ISSUE, "issue.read", Issue.objects.get(pk=pk))
    return HttpResponse()


async def checked_async(request, pk):
    access = await authz.aauthorizer(request)
    await access.require(ISSUE, "issue.read", await Issue.objects.aget(pk=pk))
    return HttpResponse()


@may_read
class Guarded(View):
    def get(self, request, pk):
        return HttpResponse()


def hidden(request, pk):
    authz.authorizer(request, not_found=True)
    return checked(request, pk)


def issues(request, ws):
    readable = authz.authorizer(request).where(ISSUE, "issue.read", Issue)
    return JsonResponse([row.id for row in Issue.objects.filter(readable)], safe=False)


def signs_in(request, pk):
    before = authz.authorizer(request).check(ISSUE, "issue.read", Issue.objects.get(pk=pk))
    request.user = User(9)
    after = authz.authorizer(request).check(ISSUE, "issue.read", Issue.objects.get(pk=pk))
    return JsonResponse([before, after], safe=False)


def asks_backend(request, pk):
    return JsonResponse(RemitBackend().has_perm(request.user, "issue.read", Issue.objects.get(pk=pk)), safe=False)


urlpatterns = [
    path("checked/<int:pk>", checked),
    path("async/<int:pk>", checked_async),
    path("guarded/<int:pk>", Guarded.as_view()),
    path("guarded-async/<int:pk>", may_read(checked_async)),
    path("twice/<int:pk>", may_read(checked)),
    path("hidden/<int:pk>", hidden),
    path("all-hidden/<int:pk>", authorization(not_found=True).requires("issue.read", "/ws/1/issue/{pk}")(checked)),
    path("signs-in/<int:pk>", signs_in),
    path("backend/<int:pk>", may_read(asks_backend)),
    path("ws/<int:ws>/issues", issues),
]


@pytest.fixture(scope="module")
def site(node, postgres_folder):
    with tracker_site.running(node, postgres_folder, __name__):
        yield


@pytest.fixture(autouse=True)
def _rows(site):
    with tracker_site.rows():
        yield


@pytest.mark.parametrize("route", ["checked", "async", "guarded", "guarded-async"])
def test_statuses(route):
    member = client_of(1)
    assert member.get(f"/{route}/101").status_code == 200
    assert member.get(f"/{route}/102").status_code == 403
    assert member.get(f"/{route}/101", headers={"X-Inactive": "1"}).status_code == 401
    assert client_of(None).get(f"/{route}/101").status_code == 401
    with patch.object(remit, "check_many", side_effect=UnavailableError("NO_ANSWER", "no node responded")):
        assert member.get(f"/{route}/101").status_code == 503
    execute("DELETE FROM members")
    assert member.get(f"/{route}/101").status_code == 403


def test_not_found():
    assert client_of(1).get("/hidden/102").status_code == 404
    assert client_of(1).get("/all-hidden/102").status_code == 404
    assert client_of(1).get("/guarded/9").status_code == 404
    assert client_of(None).get("/guarded/9").status_code == 401


@pytest.mark.parametrize("route", ["twice", "guarded-async", "backend"])
@override_settings(AUTHENTICATION_BACKENDS=[f"{__name__}.RemitBackend"])
def test_a_guard_and_its_view_share_one_call(route):
    with patch.object(remit, "check_many", wraps=remit.check_many) as calls:
        assert client_of(1).get(f"/{route}/101").status_code == 200
    assert calls.call_count == 1


def test_a_list_is_limited_to_its_tenant():
    assert [client_of(1).get(f"/ws/{ws}/issues").json() for ws in (1, 2, 3)] == [[101], [103], []]
    assert client_of(None).get("/ws/1/issues").status_code == 401


def test_another_user_gets_another_authorizer():
    assert client_of(1).get("/signs-in/101").json() == [True, False]


def test_another_subject_of_the_same_user_gets_another_authorizer():
    impersonating = Authorization(remit, db=connection, subject=lambda request: request.acts_as)
    request = RequestFactory().get("/")
    request.user = User(1)
    request.acts_as = "user:1"
    first = impersonating.authorizer(request)
    assert first.check(ISSUE, "issue.read", Issue.objects.get(pk=101))
    assert impersonating.authorizer(request) is first
    request.acts_as = "user:9"
    assert not impersonating.authorizer(request).check(ISSUE, "issue.read", Issue.objects.get(pk=101))


def test_a_missing_middleware_is_reported():
    with (
        override_settings(MIDDLEWARE=["tracker_site.authentication"]),
        pytest.warns(RuntimeWarning, match="AuthorizationMiddleware to MIDDLEWARE"),
    ):
        assert client_of(1).get("/checked/101").status_code == 200
    request = RequestFactory().get("/")
    request.user = User(1)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        checked(request, 101)


def test_the_client_cannot_be_replaced():
    with pytest.raises(AttributeError):
        authz.client = remit


def test_jobs():
    row = Issue.objects.get(pk=101)
    assert [authz.job(f"user:{pk}", "/ws/1").check(ISSUE, "issue.read", row) for pk in (1, 9)] == [True, False]


class Generous:
    def has_perm(self, user, permission, obj=None):
        return True


def has_perm(user, permission, row=None):
    """Ask the backends in the way that Django's user model does."""
    try:
        return any(backend.has_perm(user, permission, row) for backend in get_backends())
    except PermissionDenied:
        return False


@override_settings(AUTHENTICATION_BACKENDS=[f"{__name__}.RemitBackend", f"{__name__}.Generous"])
def test_no_backend_overrules_a_denial():
    row = Issue.objects.get(pk=101)
    assert has_perm(User(1), "issue.read", row)
    assert has_perm(User(1), "issue.read", Issue(workspace_id=1, team_id="a"))
    assert not has_perm(User(1), "issue.edit", row)
    assert not has_perm(User(1, is_active=False), "issue.read", row)
    assert not has_perm(User(None), "issue.read", row)


@override_settings(AUTHENTICATION_BACKENDS=[f"{__name__}.RemitBackend", f"{__name__}.Generous"])
def test_the_backend_leaves_other_questions_to_the_next():
    assert has_perm(User(9), "tracker.view_issue", Issue.objects.get(pk=101))
    assert has_perm(User(9), "issue.read", object())
    assert has_perm(User(9), "issue.read")


@override_settings(AUTHENTICATION_BACKENDS=[f"{__name__}.Generous", f"{__name__}.RemitBackend"])
def test_the_backend_must_be_first():
    with pytest.raises(ImproperlyConfigured, match="could overrule"):
        has_perm(User(9), "issue.read", Issue.objects.get(pk=101))


def test_mistakes_fail_at_start_up():
    with pytest.raises(TypeError, match="or NO_MAPPING"):
        Authorization(remit, db=None, subject=str)
    with pytest.raises(TypeError, match="missing user_subject or subject"):
        Authorization(remit, db=tracker_site.connection)
    with pytest.raises(TypeError, match="needs row"):
        authz.requires("issue.read", ISSUE)
