"""The header that exempts a read from a mapping's lag bound."""

import json
from unittest.mock import patch

import httpx
import pytest

from remit_client import (
    NO_MAPPING,
    Authorizer,
    FailedPreconditionError,
    Question,
    Remit,
    Search,
    SearchIndex,
    TableDescription,
)
from world import World, error, token

DOCS = TableDescription("/doc/{id}")
SEARCH = Search(SearchIndex("qdrant"), find=lambda *_: ["1"], key=str, load=lambda _: {"1": {"id": "1"}})
READS = {
    "check": lambda remit, **options: remit.check("anna", "read", "/a", **options),
    "comparison": lambda remit, **options: remit.check("anna", "read", "/a", expected=True, **options),
    "check_many": lambda remit, **options: remit.check_many([Question("anna", "read", "/a")], **options),
    "filter": lambda remit, **options: remit.filter("anna", "read", ["/a"], **options),
    "filter with parents": lambda remit, **options: remit.filter("anna", "read", ["/a"], parents=no_parents, **options),
    "where": lambda remit, **options: remit.where("anna", "read", **options),
    "list_page": lambda remit, **options: remit.list_page("anna", "read", DOCS, one_row, size=1, **options),
    "search_filter": lambda remit, **options: remit.search_filter("anna", "read", DOCS, SEARCH.index, **options),
    "search": lambda remit, **options: remit.list_page("anna", "read", DOCS, SEARCH, size=1, **options),
    "who": lambda remit, **options: remit.who("/a", "read", **options),
    "request": lambda remit, **options: remit.request("GET", "/access-service/v1/holders", **options),
}


def no_parents(_):
    return []


def one_row(*_):
    return [{"id": "1"}]


def client_of(sent, **options):
    """Its node has been restored since the revision token(9), and has lists of two pages."""

    def respond(request):
        sent.append(request.headers.get("remit-fresh-mapping"))
        fields = json.loads(request.content or "{}")
        if token(9) in (fields.get("token"), request.headers.get("remit-token")):
            return httpx.Response(400, content=error(9, "REVISION_TOKEN_EXPIRED").content)
        pagination = {"next_cursor": "" if "cursor" in fields.get("pagination", {}) else "2"}
        lists = {"resource_uris": [], "closed_resources": [], "holders": [], "unresolved_groups": []}
        decisions = {"passed": True, "results": [{"allowed": True}], "filter": {"operator": "ALWAYS"}}
        decisions["search_filter"] = "{}"
        return httpx.Response(200, json={"token": token(1), "pagination": pagination, **lists, **decisions})

    return Remit("http://127.0.0.1", key="secret", transport=httpx.MockTransport(respond), **options)


@pytest.mark.parametrize("value", [None, ".", "billing,."])
@pytest.mark.parametrize("read", READS)
def test_every_request_of_a_read_has_the_option(read, value):
    sent = []
    with client_of(sent) as remit:
        READS[read](remit, token=token(9), fresh_mapping=value)
    assert len(sent) > 1
    assert set(sent) == {value}


@pytest.mark.parametrize("value", ["Billing", "a,", "a\n", "a" * 64, True])
def test_an_invalid_value_is_not_sent(value):
    with client_of([]) as remit, pytest.raises(ValueError, match="invalid fresh_mapping"):
        remit.check("anna", "read", "/a", fresh_mapping=value)


def test_only_an_authorizer_that_has_asked_its_database_sends_it():
    flags = {"pending": False, "revoking": False, "recent": False}
    result = json.dumps({"token": token(1), "scope": "/", "horizon": '{"mapping": "billing"}', **flags})
    sent = []
    with client_of(sent, shadow=True) as remit, patch("remit_client._authorizer.read_committed", return_value=result):
        authz = Authorizer(remit, object(), "anna")
        authz.check_path("read", "/a")
        authz.list_page(DOCS, "read", one_row, size=1)
        assert sent == ["billing"] * 3
        sent.clear()
        authz.check_path("read", "/b", expected=True)  # shadow mode makes no query for it
        without = Authorizer(remit, NO_MAPPING, "anna")
        without.check_path("read", "/a")
        assert without.fresh_mapping() is None
        assert sent == [None, None]


def test_a_stale_mapping_is_neither_retried_nor_an_outage():
    world = World(fail_fast_after=1)
    world.script(error(9, "MAPPING_STALE"))
    for _ in range(10):
        with pytest.raises(FailedPreconditionError, match="MAPPING_STALE"):
            world.check()
        world.now += 0.5
    assert len(world.sent) == 10
