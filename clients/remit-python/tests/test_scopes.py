"""What the shared cases cannot show with a current node."""

from collections.abc import Callable

import pytest

from remit_client import (
    CreateScopedRole,
    Grant,
    RemitError,
    RemovePrincipalFromResource,
    _queries,
    _tenant_history,
    scoped_name,
)
from remit_client._core import Core
from remit_client._http import Reply
from remit_client._steps import Steps
from world import World, error, ok

ROLE = CreateScopedRole("reviewer", "/ws/1")


@pytest.mark.parametrize(
    ("reply", "call", "reason"),
    [
        (
            error(5, "UNKNOWN_PATH", path="/access-service/v1/scoped-roles"),
            lambda core: _queries.scoped_roles(core, "/ws/1"),
            "SCOPES_UNSUPPORTED",
        ),
        (
            error(3, "INVALID_BODY", field="create_scoped_role"),
            lambda core: core.apply([ROLE], {}),
            "SCOPES_UNSUPPORTED",
        ),
        (
            error(3, "INVALID_BODY", field="remove_principal_from_resource"),
            lambda core: core.remove_principal_from_resource("anna", "/ws/1", {}),
            "SCOPES_UNSUPPORTED",
        ),
        (
            error(5, "UNKNOWN_PATH", path="/history-service/v1/tenant-events"),
            lambda core: _tenant_history.tenant_history(core, "/ws/1"),
            "TENANT_HISTORY_UNSUPPORTED",
        ),
        (error(3, "INVALID_BODY", field="until"), lambda core: core.apply([ROLE], {}), "INVALID_BODY"),
    ],
)
def test_an_older_node(world: World, reply: Reply, call: Callable[[Core], Steps[object]], reason: str) -> None:
    world.script(reply)
    with pytest.raises(RemitError) as raised:
        world.run(call(world.core))
    assert raised.value.reason == reason


def test_a_transaction_fails_if_a_removal_in_it_is_unfinished(world: World) -> None:
    world.script(ok(results=[{"grant": {}}, {"remove_principal_from_resource": {"removed": 1000, "more": True}}]))
    changes = (Grant("ben", "/a", roles=["viewer"]), RemovePrincipalFromResource("anna", "/ws/1"))
    with pytest.raises(RemitError) as raised:
        world.run(world.core.apply(changes, {}))
    assert (raised.value.reason, raised.value.metadata, len(world.sent)) == ("REMOVAL_INCOMPLETE", {"change": "2"}, 1)


@pytest.mark.parametrize(("name", "scope"), [(None, "/ws/1"), (["a/b"], "/ws/1"), ("reviewer", None)])
def test_only_strings_make_a_full_name(name: str, scope: str) -> None:
    with pytest.raises(TypeError):
        scoped_name(name, scope)
