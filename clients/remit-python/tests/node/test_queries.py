import asyncio
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone
from pathlib import Path

import httpx
import pytest

import remit_client as rc
from remit_client._attempts import Call
from remit_client.testing import start_node

LATER = datetime(2099, 1, 1, tzinfo=timezone.utc)
TEAM = "group:eng@/ws/1"
SHARED = [
    rc.CreateScopedGroup("group:eng", "/ws/1"),
    rc.AddMembers(TEAM, "anna", until=LATER),
    rc.Grant(TEAM, "/ws/1/a", roles="editor"),
    rc.Grant(rc.EVERYONE, "/ws/1/b", permissions="read", until=LATER),
    rc.LinkResource("/ws/1/b", "/ws/1/a"),
]


def test_who_and_why(remit):
    remit.apply(SHARED)
    [anna] = remit.who("/doc", "write", parents=["/ws/1/b"])
    [why] = anna.sources
    assert (anna.principal, why.roles, why.groups, why.until) == ("anna", ("editor",), (TEAM,), LATER)
    assert why.links == (rc.Link("/doc", "/ws/1/b"), rc.Link("/ws/1/b", "/ws/1/a"))
    assert {h.principal for h in remit.who("/ws/1/b", expand_groups=False)} == {TEAM, rc.EVERYONE}
    assert remit.explain("anna", "write", "/doc", parents=["/ws/1/b"]).sources == anna.sources
    acting = remit.explain(rc.Subject("anna", actor="bot"), "write", "/ws/1/b")
    assert not acting
    assert acting.actor.denial.roles == ("editor",)
    assert remit.held_permissions("anna", "/ws/1/b") == ["read", "write"]


def test_stored_grants(remit):
    remit.apply([*SHARED, rc.Grant(rc.EVERYONE, "/ws/1/b", roles="reader")])
    public = {
        rc.StoredGrant(rc.EVERYONE, "/ws/1/b", permission="read", until=LATER),
        rc.StoredGrant(rc.EVERYONE, "/ws/1/b", role="reader"),
    }
    assert set(remit.resource_grants("/ws/1/b")) == set(remit.principal_grants(rc.EVERYONE)) == public
    [inherited] = set(remit.resource_grants("/ws/1/b", inherited=True)) - public
    assert remit.principal_grants(TEAM) == [inherited]
    assert remit.principal_grants(TEAM, below="/ws/2") == []
    assert remit.members(TEAM) == [rc.Member("anna", TEAM, LATER)]
    assert [(g.local_name, g.until) for g in remit.groups("/ws/1", member="anna")] == [("group:eng", LATER)]


@pytest.mark.parametrize("name", ["a/b", "a?b#c", "%2F ü+", ".."])
def test_definitions_with_odd_names(remit, name):
    group = f"group:{name}"
    remit.apply([rc.CreateRole(name, description="R"), rc.CreateGroup(group, description="G")])
    role = remit.role(name)
    assert (role.description, remit.group(group).description) == ("R", "G")
    update = [rc.RequireUnchanged(role.token), rc.UpdateRole(name, permissions="write", roles="reader")]
    remit.apply(update)
    role = remit.role(name)
    assert (role.permissions, role.roles, role.included_permissions) == (("write",), ("reader",), ("read",))
    with pytest.raises(rc.FailedPreconditionError):
        remit.apply([update[0], rc.UpdateRole(name, permissions=[])])
    remit.apply([rc.DeleteRole(name), rc.DeleteGroup(group)])
    assert ([role.name for role in remit.roles()], remit.groups()) == (["editor", "reader"], [])


def test_a_scoped_role_has_its_conditions(remit):
    changes = [
        rc.CreateRole("reader", permissions="read"),
        rc.CreateScopedRole("own", "/ws/1", permissions="write", roles="reader"),
        rc.SetRoleConditions("own@/ws/1", ["a <= $b", "author is principal", "region in eu, us"]),
    ]
    remit.apply(changes)
    [role] = remit.roles("/ws/1")
    assert (role.name, role.permissions, role.roles) == ("own@/ws/1", ("write",), ("reader",))
    assert role.conditions == ("a <= $b", "author is principal", "region in eu, us")


@pytest.mark.parametrize(
    ("method", "path", "fields", "reason"),
    [
        ("GET", "/access-service/v1/new", {}, "UNKNOWN_PATH"),
        ("PUT", "/access-service/v1/holders", {}, "UNKNOWN_METHOD"),
        ("GET", "/access-service/v1/groups", {"new": "1"}, "UNKNOWN_PARAMETER"),
        ("POST", "/changes-service/v1/changes", {"changes": [{"new": {}}]}, "INVALID_BODY"),
    ],
)
def test_what_a_node_does_not_know(remit, method, path, fields, reason):
    with pytest.raises(rc.UnimplementedError, match="upgrade every node"):
        remit._run(remit._core.send(Call(path, fields, method), remit._core.deadline(None)))
    with pytest.raises(rc.RemitError, match=reason):
        remit.request(method, path, fields)


def test_changes_and_preconditions(remit):
    once = [rc.RequireNoGrant("anna", "/a"), rc.Grant("anna", "/a", roles="reader")]
    remit.apply(once)
    for changes in once, [rc.RequireGrant("anna", "/a", roles="editor"), rc.RemovePrincipal("anna")]:
        with pytest.raises(rc.FailedPreconditionError):
            remit.apply(changes)
    remit.apply([rc.MoveResource("/a", "/b"), rc.RequireGrant("anna", "/b"), rc.RemovePrincipal("anna")])
    assert remit.principal_grants("anna") == []
    remit.apply([rc.UpdatePermission("read", new_name="view", description="V"), rc.DeletePermission("write")])
    assert remit.permissions() == [rc.Permission("view", "V")]
    remit.apply(rc.Grant(f"u{i}", "/big", roles="reader") for i in range(1500))
    with pytest.raises(rc.FailedPreconditionError, match=r"remove_resource.*REMOVAL_INCOMPLETE"):
        remit.apply([rc.RemoveResource("/big")])


def test_dry_run_of_a_role_edit(remit):
    effect = remit.dry_run([rc.SetRoleConditions("reader", ["amount <= 5"])])
    assert (effect.only_adds, effect.only_removes, effect.more_roles) == (False, True, False)
    lost = [rc.RoleDifference(role, 1, False, "read", False, (), ("amount <= 5",)) for role in ("reader", "editor")]
    assert list(effect.role_differences) == lost


def test_pages_and_dry_runs(remit):
    remit.apply([rc.CreateGroup("group:all"), rc.AddMembers("group:all", [f"u{i}" for i in range(250)])])
    grant = rc.Grant("group:all", "/a", roles="reader")
    effect = remit.dry_run([grant])
    assert (effect.gaining, len(set(effect.differences)), effect.more, remit.who("/a")) == (250, 251, False, [])
    assert remit.dry_run([grant], max_differences=100).more
    remit.apply([rc.AddMembers("group:all", "late")])
    with pytest.raises(rc.FailedPreconditionError):
        remit.apply([rc.RequireEffectUnchanged(effect.token), grant])
    remit.apply([grant])
    assert len(remit.who("/a")) == len(remit.members("group:all")) == 251


def test_raw_requests(remit):
    before = remit.apply([rc.CreateGroup("group:a")])
    assert remit.request("GET", "/access-service/v1/search", {"search": "edit"}, consistent=True)["roles"] == ["editor"]
    assert remit.request("GET", "/organisation-service/v1/whoami")
    assert remit.request("DELETE", "/access-service/v1/groups/group:a", request_id="a" * 32)["token"] == remit.token
    assert remit.token != before
    with pytest.raises(rc.RemitError, match="REQUEST_ID_REUSED"):
        remit.request("POST", "/access-service/v1/groups", {"name": "group:b"}, request_id="a" * 32)
    with pytest.raises(rc.RemitError, match="INVALID_REVISION_TOKEN"):
        remit.request("GET", "/access-service/v1/groups", token="wrong")


class Lossy(httpx.HTTPTransport):
    """Loses every other response of the node."""

    def __init__(self):
        super().__init__()
        self.losses, self.polling = itertools.cycle([True, False]), threading.Event()

    def handle_request(self, request):
        if "after" in request.url.params:
            self.polling.set()
        response = super().handle_request(request)
        if next(self.losses):
            response.close()
            raise httpx.ReadError("lost")
        return response


def test_watch_survives_lost_responses_and_can_be_closed(project, remit):
    lossy = Lossy()
    watch = rc.Remit(project.url, key=project.key, project=project.project, transport=lossy).watch(resource="/a")
    with ThreadPoolExecutor() as pool:
        try:
            events = pool.submit(list, itertools.islice(watch, 3))
            assert lossy.polling.wait(30)
            tokens = [remit.grant("anna", path, roles="reader") for path in ("/b", "/a/1", "/a/2", "/a/3")]
            assert [event.token for event in events.result(30)] == tokens[1:]
            lossy.polling.clear()
            rest = pool.submit(list, watch)
            assert lossy.polling.wait(30)
        finally:
            watch.close()
        assert (rest.result(10), watch.position) == ([], tokens[-1])


def test_async(project):
    async def main():
        async with project.async_client() as remit:
            watch = remit.watch(after=(await remit.roles()).token)
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(anext(watch), 0.05)
            await remit.link("/a", "/b", reason="why")
            event = await anext(watch)
            assert (event.reason, event.changes[0].action, event.changes[0].parent) == ("why", "LINKED", "/b")

    asyncio.run(main())


def test_fixture_ignores_settings_and_cleans_up(node, monkeypatch):
    monkeypatch.setenv("REMIT_CONFIG", "/missing.yaml")
    monkeypatch.setenv("REMIT_BINARY", node.binary)
    with pytest.raises(RuntimeError, match="no-policy"), start_node() as other:
        other.new_project("no-policy.yaml")
    assert not Path(other.env["XDG_CONFIG_HOME"]).exists()
    with pytest.raises(FileNotFoundError, match="REMIT_BINARY"), start_node(binary="/missing"):
        pass


def test_a_condition_that_looks_like_a_pattern_needs_quotes(remit: rc.Remit) -> None:
    with pytest.raises(rc.InvalidArgumentError, match=r"not within 10\.0\.0\.0/8"):
        remit.apply([rc.SetRoleConditions("reader", ["region = eu", "ip not in 10.0.0.0/8"])])
    remit.apply([rc.SetRoleConditions("reader", ['ip not in "10.0.0.0/8"'])])
