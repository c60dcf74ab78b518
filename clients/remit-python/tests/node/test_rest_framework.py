"""The permission class and the filter backend, on the rows of a test's transaction."""

from unittest.mock import patch

import pytest
import tracker_site
from django.core.exceptions import ImproperlyConfigured
from django.db.models import F
from django.test import RequestFactory
from django.urls import include, path
from rest_framework import generics, serializers
from rest_framework.authentication import BaseAuthentication
from rest_framework.decorators import action
from rest_framework.exceptions import NotFound
from rest_framework.permissions import BasePermission
from rest_framework.renderers import JSONRenderer
from rest_framework.request import Request
from rest_framework.response import Response
from rest_framework.routers import SimpleRouter
from rest_framework.viewsets import ModelViewSet
from tracker_site import Issue, User, authorization, client_of, execute, remit

from remit_client import UnavailableError
from remit_client.rest_framework import ViewPermissions
from resource_types import ISSUE

JSON = "application/json"

rules = ViewPermissions(
    authorization(),
    ISSUE,
    read="issue.read",
    create="issue.edit",
    update="issue.edit",
    actions={"close": "issue.edit", "editable": "issue.edit", "upload": "issue.edit", "newest": "issue.read"},
    new_columns=lambda request, ws, **_: {"workspace_id": ws},
)

hidden = ViewPermissions(authorization(not_found=True), ISSUE, read="issue.read", update="issue.edit", anonymous=True)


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

    @action(detail=False)
    def newest(self, request, **_):
        if "invalid" in request.GET:
            return Response(status=400)
        return Response([row.id for row in self.get_queryset()])

    @action(detail=False, methods=["post"])
    def upload(self, request, **_):
        return Response()


class Unfiltered(Protected, generics.ListAPIView):
    pass


class Create(Protected, generics.CreateAPIView):
    pass


class Detail(Protected, generics.RetrieveAPIView):
    pass


class Narrowing(BasePermission):
    def has_permission(self, request, view):
        view.queryset = Issue.objects.none()
        return True


class NarrowedInHandler(Detail):
    def get(self, request, **_):
        self.queryset = Issue.objects.none()
        return self.retrieve(request)


class NarrowedInInitial(Detail):
    def initial(self, request, **_):
        super().initial(request)
        self.queryset = Issue.objects.none()


class MarkingGuests(BasePermission):
    def has_object_permission(self, request, view, obj):
        request.is_guest = True
        return True


class NarrowedAfterObjectCheck(Detail):
    def get_object(self):
        row = super().get_object()
        if getattr(self.request, "is_guest", False):
            raise NotFound
        return row


class OwnLookup(Protected, generics.RetrieveUpdateAPIView):
    filter_backends = (rules.filter_backend,)

    def get_object(self):
        return Issue.objects.get(pk=self.kwargs["number"])


class OpenSerializer(serializers.ModelSerializer):
    id = serializers.IntegerField(required=False)

    class Meta:
        model = Issue
        fields = "__all__"


class Open(Protected, generics.CreateAPIView, generics.RetrieveUpdateAPIView):
    """Every column is writable."""

    serializer_class = OpenSerializer


class Derived(Open):
    """It saves a column that no serializer has seen, as text."""

    def perform_create(self, serializer):
        Issue.objects.create(**serializer.validated_data | {"workspace_id": self.request.GET["ws"]})

    def perform_update(self, serializer):
        serializer.instance.workspace_id = self.request.GET.get("ws", F("workspace_id") + 1)
        serializer.instance.save()


class OwnList(Issues):
    def list(self, request, **_):
        return Response([row.id for row in Issue.objects.all()])


class IsStaff(BasePermission):
    def has_permission(self, request, view):
        return request.user == User(7)


class IsOwner(BasePermission):
    """Like many such classes, it admits every request until it sees the row."""

    message = "not the owner"

    def has_object_permission(self, request, view, obj):
        return request.user == User(8)


ours = rules.permission_class
editors = ViewPermissions(authorization(), ISSUE, read="issue.edit", update="issue.edit").permission_class
COMBINED = {
    "ours-or-staff": [ours | IsStaff],
    "staff-or-ours": [IsStaff | ours],
    "ours-or-owner": [ours | IsOwner],
    "owner-or-ours": [IsOwner | ours],
    "editors-or-ours": [editors | ours],
    "hidden-or-staff": [hidden.permission_class | IsStaff],
    "ours-and-staff": [ours & IsStaff],
    "ours-and-editors": [ours & editors],
    "not-ours": [~ours],
    "ours-and-not-editors": [ours & ~editors],
    "not-ours-or-staff": [~ours | IsStaff],
    "either-then-owner": [editors | ours, IsOwner],
}


def combined(name, classes):
    options = {"permission_classes": classes, "serializer_class": OpenSerializer}
    unfiltered = options | {"filter_backends": ()}
    detail = {"get": "retrieve", "patch": "partial_update", "delete": "destroy", "post": "close"}
    return [
        path(f"{name}/<int:pk>", Issues.as_view(detail, detail=True, **unfiltered)),
        path(f"{name}/ws/<int:ws>", Issues.as_view({"get": "list", "post": "create"}, **options)),
        path(f"{name}/ws/<int:ws>/newest", Issues.as_view({"get": "newest"}, detail=False, **options)),
    ]


router = SimpleRouter(trailing_slash=False)
router.register("issues", Issues)
urlpatterns = [
    path("ws/<int:ws>/", include(router.urls)),
    path("any/<ws>/issues", Issues.as_view({"get": "list"})),
    path("ws/<int:ws>/own-list", OwnList.as_view({"get": "list"})),
    *(route for name, classes in COMBINED.items() for route in combined(name, classes)),
    path("ws/<int:ws>/create", Create.as_view()),
    path("ws/<int:ws>/unfiltered", Unfiltered.as_view()),
    path("issues/<int:pk>/unfiltered", Unfiltered.as_view()),
    path("issues/<int:pk>", Detail.as_view()),
    path("narrowed/class/<int:pk>", Detail.as_view(permission_classes=[ours, Narrowing])),
    path("narrowed/object/<int:pk>", NarrowedAfterObjectCheck.as_view(permission_classes=[MarkingGuests, ours])),
    path("narrowed/handler/<int:pk>", NarrowedInHandler.as_view()),
    path("narrowed/initial/<int:pk>", NarrowedInInitial.as_view()),
    path("own/<int:number>", OwnLookup.as_view()),
    path("open/<int:pk>", Open.as_view()),
    path("hidden/<int:pk>", Open.as_view(permission_classes=[hidden.permission_class])),
    path("derived/<int:pk>", Derived.as_view()),
    path("ws/<int:ws>/derived", Derived.as_view()),
    path("ws/<ws>/below/<int:pk>", Create.as_view()),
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


@pytest.mark.parametrize("url", ["/issues/101", "/ws/1/issues/101", "/open/101"])
def test_a_plain_retrieve_loads_its_row_once(url):
    with patch.object(Issue, "from_db", wraps=Issue.from_db) as loaded:
        assert client_of(1).get(url).json()["id"] == 101
    assert loaded.call_count == 1


@pytest.mark.parametrize("where", ["class", "object", "handler", "initial"])
def test_a_view_can_narrow_its_rows_after_the_check(where):
    assert client_of(1).get(f"/narrowed/{where}/101").status_code == 404


@pytest.mark.parametrize("ws", ["seven", "01", "*"])
def test_a_list_that_does_not_fit_its_url_is_no_outage(ws, caplog):
    assert client_of(1).get(f"/any/{ws}/issues").status_code == 400
    assert [record.levelname for record in caplog.records if record.name == "remit_client"] == ["WARNING"]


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
        (1, "get", "/own/101", 200),
        (1, "get", "/own/102", 403),
        (1, "patch", "/own/101", 403),
        (2, "patch", "/own/101", 200),
        (None, "get", "/hidden/101", 401),
        (None, "get", "/hidden/9", 401),
    ],
)
def test_statuses(user, method, url, status):
    assert client_of(user).generic(method.upper(), url, "{}", JSON).status_code == status


@pytest.mark.parametrize("method", ["GET", "HEAD"])
@pytest.mark.parametrize("url", ["/ws/1/issues/newest", "/ws/1/own-list", "/staff-or-ours/ws/1/newest"])
def test_a_list_that_skips_the_filter_fails(method, url):
    with pytest.raises(ImproperlyConfigured, match=r"has not checked issue\.read"):
        client_of(9).generic(method, url)


def test_an_error_response_needs_no_filter():
    assert client_of(1).get("/ws/1/issues/newest?invalid").status_code == 400


@pytest.mark.parametrize(
    ("name", "statuses"),
    [
        ("ours-or-staff", [200, 200, 200, 403, 403, 401]),
        ("staff-or-ours", [200, 200, 200, 403, 403, 401]),
        ("ours-or-owner", [200, 200, 403, 200, 403, 401]),
        ("owner-or-ours", [200, 200, 403, 200, 403, 401]),
        ("editors-or-ours", [200, 200, 403, 403, 403, 401]),
        ("hidden-or-staff", [200, 200, 200, 404, 404, 401]),
        ("ours-and-staff", [403, 403, 403, 403, 403, 401]),
        ("ours-and-editors", [403, 200, 403, 403, 403, 401]),
        ("not-ours", [403, 403, 200, 200, 200, 200]),
        ("ours-and-not-editors", [200, 403, 403, 403, 403, 401]),
        ("not-ours-or-staff", [403, 403, 200, 200, 200, 200]),
    ],
)
def test_combined_classes(name, statuses):
    """The users are a reader, an editor, staff, the owner, an outsider, and an anonymous one."""
    assert [client_of(user).get(f"/{name}/101").status_code for user in (1, 2, 7, 8, 9, None)] == statuses


def test_another_class_can_allow_an_operation_without_a_permission():
    assert [client_of(user).delete("/ours-or-staff/101").status_code for user in (2, 7)] == [403, 204]


def test_combined_classes_check_the_row_of_a_handler_that_never_loads_it():
    assert [client_of(user).post("/ours-or-owner/101").status_code for user in (2, 8, 9)] == [200, 200, 403]


def test_a_class_that_checks_only_rows_admits_no_anonymous_user():
    assert client_of(None).post("/ours-or-owner/101").status_code == 401
    with pytest.raises(ImproperlyConfigured, match="newest has not checked"):
        client_of(None).get("/ours-or-owner/ws/1/newest")


def test_negation_denies_an_operation_without_a_permission():
    assert client_of(9).delete("/not-ours/101").status_code == 403


def test_another_class_keeps_its_message():
    assert client_of(1).get("/either-then-owner/101").json() == {"detail": IsOwner.message}


def test_the_filter_applies_whichever_class_allows():
    assert [listed(user, "/staff-or-ours/ws/1") for user in (1, 7)] == [[101], []]


@pytest.mark.parametrize("name", ["ours-or-staff", "staff-or-ours", "owner-or-ours", "ours-and-editors"])
def test_combined_classes_check_a_move(name):
    assert client_of(2).patch(f"/{name}/101", {"confidential": True}, JSON).status_code == 200
    assert client_of(2).patch(f"/{name}/101", {"workspace_id": 2}, JSON).status_code == 403
    assert Issue.objects.get(pk=101).workspace_id == 1


def test_each_of_two_classes_checks_a_move():
    execute("INSERT INTO members VALUES (3, 2, 'a', 'reporter')")
    assert client_of(2).patch("/ours-and-editors/101", {"workspace_id": 3}, JSON).status_code == 403


@pytest.mark.parametrize(("user", "status"), [(7, 201), (9, 403)])
def test_another_class_can_allow_creating(user, status):
    data = {"workspace_id": 1, "team_id": "a"}
    assert client_of(user).post("/ours-or-staff/ws/1", data, JSON).status_code == status


@pytest.mark.parametrize("name", ["not-ours", "ours-or-staff"])
def test_a_failure_is_no_denial_that_could_be_negated(name):
    with patch.object(remit, "check_many", side_effect=UnavailableError("NO_ANSWER", "no node responds")):
        assert client_of(9).get(f"/{name}/101").status_code == 503


def test_an_action_that_writes_without_a_row_cannot_be_checked():
    with pytest.raises(ImproperlyConfigured, match="upload has no row"):
        client_of(9).post("/ws/1/issues/upload")


@pytest.mark.parametrize(
    ("user", "url", "team", "status"),
    [
        (2, "/ws/1/issues", "a", 201),
        (2, "/ws/1/create", "a", 201),
        (2, "/ws/1/below/7", "a", 201),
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


@pytest.mark.parametrize(("ws", "status"), [(1, 201), (2, 403), ("x", 400)])
def test_creating_checks_the_row_that_is_saved(ws, status):
    data = {"workspace_id": 1, "team_id": "a", "reporter_id": 2}
    assert client_of(2).post(f"/ws/1/derived?ws={ws}", data, JSON).status_code == status
    assert Issue.objects.count() == (4 if status == 201 else 3)


@pytest.mark.parametrize(
    ("url", "data", "status"),
    [
        ("/open/101", {"workspace_id": 3}, 200),
        ("/open/101", {"confidential": True}, 200),
        ("/open/101", {"workspace_id": 2}, 403),
        ("/open/101", {"team_id": "b"}, 403),
        ("/open/101", {"reporter_id": 1}, 403),
        ("/open/101", {"id": 999, "workspace_id": 2}, 403),
        ("/open/101", {"id": 102}, 403),
        ("/derived/101?ws=3", {}, 200),
        ("/derived/101?ws=2", {}, 403),
        ("/derived/101", {}, 400),
        ("/hidden/101", {"workspace_id": 3}, 404),  # it has no permission for creating
    ],
)
def test_updating(url, data, status):
    execute("INSERT INTO members VALUES (3, 2, 'a', 'reporter')")
    before = list(Issue.objects.order_by("id").values())
    assert client_of(2).patch(url, data, JSON).status_code == status
    assert (list(Issue.objects.order_by("id").values()) != before) == (status == 200)


def test_a_grant_on_a_row_does_not_allow_moving_it():
    execute("INSERT INTO members (ws, id, role, issue) VALUES (1, 5, 'reporter', 101)")
    Issue.objects.update(reporter_id=5)
    assert client_of(5).patch("/open/101", {"confidential": True}, JSON).status_code == 200
    assert client_of(5).patch("/open/101", {"team_id": "b"}, JSON).status_code == 403


def test_a_write_makes_one_call():
    with patch.object(remit, "check_many", wraps=remit.check_many) as calls:
        assert client_of(2).post("/ws/1/create", {"team_id": "a", "reporter_id": 2}, JSON).status_code == 201
        assert client_of(2).patch("/open/101", {"team_id": "a"}, JSON).status_code == 200
    assert calls.call_count == 2


def test_a_hidden_row_looks_like_a_missing_one():
    denied, missing = (client_of(1).get(f"/hidden/{id}") for id in (102, 9))
    assert (denied.status_code, denied.content) == (404, missing.content)


def test_a_missing_row_is_an_error_of_the_api():
    """The browsable API checks permissions again, as after a deletion, and catches only those."""
    view = Detail(kwargs={"pk": 9}, request=Request(RequestFactory().get("/")))
    view.request.user = User(1)
    with pytest.raises(NotFound):
        view.check_permissions(view.request)
