"""A node that lacks what a call needs fails it with one message, and is not asked again without that."""

from collections.abc import Callable

import pytest

from remit_client import (
    Question,
    RemitError,
    SearchIndex,
    StopOnResource,
    TableDescription,
    UnimplementedError,
    _queries,
)
from remit_client._core import Core
from remit_client._http import Reply
from remit_client._list_filter import FilterRequest
from remit_client._steps import Steps
from world import World, error, ok

TABLE = TableDescription("/doc/{id:int}")
SEARCH = FilterRequest("anna", "read", TABLE), SearchIndex("qdrant")
UNKNOWN_FIELD = error(3, "INVALID_BODY", message='unknown field "new": the valid fields are old', field="new")


@pytest.mark.parametrize(
    ("reply", "call"),
    [
        (error(5, "UNKNOWN_PATH", path="/access-service/v1/links"), lambda core: _queries.linked_children(core, "/a")),
        (error(3, "UNKNOWN_PARAMETER", parameters='"member"'), lambda core: _queries.groups(core, member="anna")),
        (error(12, "UNKNOWN_METHOD"), lambda core: core.stop_on_resource(StopOnResource("anna", "/a"), {})),
        (UNKNOWN_FIELD, lambda core: core.check(Question("anna", "read", "/a", parents="/b"), None, False, None)),
        (UNKNOWN_FIELD, lambda core: core.where("anna", "read", "/", None, None, False, None)),
        (UNKNOWN_FIELD, lambda core: core.list_filter(FilterRequest("anna", "read", TABLE, max_values=5))),
        (UNKNOWN_FIELD, lambda core: core.search_filter(*SEARCH)),
        (ok(filter={"operator": "ALWAYS"}), lambda core: core.search_filter(*SEARCH)),
        (ok(search_filter=""), lambda core: core.search_filter(*SEARCH)),
        (ok(search_filter="{}", too_large=True), lambda core: core.search_filter_or_candidates(*SEARCH)),
        (UNKNOWN_FIELD, lambda core: _queries.who(core, "/a")),
        (UNKNOWN_FIELD, lambda core: core.remove_resource("/a", {}, remove_stops=True)),
        (ok(holders=[], pagination={}), lambda core: _queries.resource_grants(core, "/a")),
        (ok(results=[{"remove_principal": {"more": False}}]), lambda core: core.remove_principal("anna", {})),
    ],
)
def test_one_message(world: World, reply: Reply, call: Callable[[Core], Steps[object]]) -> None:
    world.script(reply)
    with pytest.raises(UnimplementedError) as raised:
        world.run(call(world.core))
    assert raised.value.reason == "UNIMPLEMENTED"
    assert (
        raised.value.message == "the node runs an older release that does not support this request: upgrade every node"
    )
    assert len(world.sent) == 1


@pytest.mark.parametrize(
    ("reply", "reason"),
    [
        (error(5, "UNKNOWN_PATH", path="/typo/permissions-service/v1/permissions/check"), "UNKNOWN_PATH"),
        (error(3, "INVALID_BODY", message="invalid user_id: expected a string", field="user_id"), "INVALID_BODY"),
    ],
)
def test_other_mistakes_keep_their_reason(world: World, reply: Reply, reason: str) -> None:
    world.script(reply)
    with pytest.raises(RemitError) as raised:
        world.check()
    assert raised.value.reason == reason
