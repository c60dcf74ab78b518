"""The permission class and the filter backend, on the rows of a test's transaction."""

import pytest
import tracker_site
from django.core.exceptions import ImproperlyConfigured
from django.urls import include, path
from rest_framework import generics, serializers
from rest_framework.authentication import BaseAuthentication
from rest_framework.decorators import action
from rest_framework.renderers import JSONRenderer
from rest_framework.response import Response
from rest_framework.routers import SimpleRouter
from rest_framework.viewsets import ModelViewSet
from tracker_site import Issue, authorization, client_of

from remit_client.rest_framework import ViewPermissions
from resource_types import ISSUE

JSON = "application/json"

rules = ViewPermissions(
    authorization(),
    ISSUE,
    read="issue.read",
    create="issue.edit",
    update="issue.edit",
    actions={"close": "issue.edit", "editable": "issue.edit", "upload": "issue.edit"},
    new_columns=lambda request, ws: {"workspace_id": ws},
)


class Authentication(BaseAuthentication):
    def authenticate(self, request):
        user = request._request.user
        return (user, None) if user.is_authenticated else None

    def authenticate_header(self, request):
        return "X-User"


class Serializer(serializers.ModelSerializer):
    class Meta:
        model = Issue
        fields = ("id", "team_id", "reporter_id")


class Protected:
    queryset = Issue.objects.all()
    serializer_class = Serializer
    authentication_classes = (Authentication,)
    renderer_classes = (JSONRenderer,)
    permission_classes = (rules.permission_class,)

    def perform_create(self, serializer):
        serializer.save(workspace_id=int(self.request.GET.get("saved-in", self.kwargs["ws"])))


class Issues(Protected, ModelViewSet):
    filter_backends = (rules.filter_backend,)

    @action(detail=True, methods=["post"])
    def close(self, request, **_):
        return Response()  # without get_object

    @action(detail=True)
    def forgotten(self, request, **_):
        return Response()

    @action(detail=False)
    def editable(self, request, **_):
        return self.list(request)

    @action(detail=False, methods=["post"])
    def upload(self, request, **_):
        return Response()


class Unfiltered(Protected, generics.ListAPIView):
    pass


class Create(Protected, generics.CreateAPIView):
    pass


class Detail(Protected, generics.RetrieveAPIView):
    pass


router = SimpleRouter(trailing_slash=False)
router.register("issues", Issues)
urlpatterns = [
    path("ws/<int:ws>/", include(router.urls)),
    path("ws/<int:ws>/create", Create.as_view()),
    path("ws/<int:ws>/unfiltered", Unfiltered.as_view()),
    path("issues/<int:pk>/unfiltered", Unfiltered.as_view()),
    path("issues/<int:pk>", Detail.as_view()),
]


@pytest.fixture(scope="module")
def site(node, postgres_folder):
    with tracker_site.running(node, postgres_folder, __name__):
        yield


@pytest.fixture(autouse=True)
def _rows(site):
    with tracker_site.rows():
        yield


def listed(user, url):
    return [row["id"] for row in client_of(user).get(url).json()]


def test_lists():
    assert [listed(1, f"/ws/{ws}/issues") for ws in (1, 2, 3)] == [[101], [103], []]
    assert [listed(user, "/ws/1/issues/editable") for user in (1, 2)] == [[], [101]]
    assert client_of(None).get("/ws/1/issues").status_code == 401


@pytest.mark.parametrize("url", ["/ws/1/unfiltered", "/issues/101/unfiltered"])
def test_a_list_needs_the_filter_backend(url):
    with pytest.raises(ImproperlyConfigured, match="would list all rows"):
        client_of(1).get(url)


@pytest.mark.parametrize(
    ("user", "method", "url", "status"),
    [
        (1, "get", "/issues/101", 200),
        (1, "get", "/issues/102", 403),
        (None, "get", "/issues/101", 401),
        (1, "get", "/ws/1/issues/101", 200),
        (1, "get", "/ws/1/issues/102", 404),
        (1, "get", "/ws/1/issues/103", 404),
        (1, "patch", "/ws/1/issues/101", 403),
        (2, "patch", "/ws/1/issues/101", 200),
        (2, "delete", "/ws/1/issues/101", 403),
        (1, "post", "/ws/1/issues/101/close", 403),
        (2, "post", "/ws/1/issues/101/close", 200),
        (2, "get", "/ws/1/issues/101/forgotten", 403),
        (2, "options", "/ws/1/issues", 200),
        (2, "options", "/ws/1/create", 200),
        (2, "get", "/ws/1/create", 405),
    ],
)
def test_statuses(user, method, url, status):
    assert client_of(user).generic(method.upper(), url, "{}", JSON).status_code == status


def test_an_action_that_writes_without_a_row_cannot_be_checked():
    with pytest.raises(ImproperlyConfigured, match="upload has no row"):
        client_of(9).post("/ws/1/issues/upload")


@pytest.mark.parametrize(
    ("user", "url", "team", "status"),
    [
        (2, "/ws/1/issues", "a", 201),
        (2, "/ws/1/create", "a", 201),
        (1, "/ws/1/issues", "a", 403),
        (2, "/ws/1/issues", "b", 403),
        (2, "/ws/2/create", "a", 403),
        (2, "/ws/1/issues?saved-in=2", "a", 403),
        (2, "/ws/1/issues", None, 400),
        (None, "/ws/1/issues", None, 401),
    ],
)
def test_creating(user, url, team, status):
    assert client_of(user).post(url, {"team_id": team, "reporter_id": user}, JSON).status_code == status
    assert Issue.objects.count() == (4 if status == 201 else 3)
