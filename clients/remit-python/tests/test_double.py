"""What is special about the double in Python. The cases in clients/testdata hold its rules against a real node."""

import asyncio
import time
from datetime import timedelta

import pytest

from remit_client import (
    AddMembers,
    AsyncRemit,
    CreateGroup,
    CreateRole,
    Grant,
    NotFoundError,
    Question,
    Remit,
    RemitError,
    RequireGrant,
    UnauthenticatedError,
    UnimplementedError,
)
from remit_client.testing import async_fake, fake, patch

READ = Grant("anna", "/documents", permissions=["document.read"])


def test_only_the_first_changes_create_permissions():
    remit = fake(CreateRole("editor", permissions="document.write"), Grant("anna", "/documents", roles="editor"))
    assert remit.check("anna", "document.write", "/documents/1")
    with pytest.raises(NotFoundError, match="PERMISSION_NOT_FOUND"):
        remit.apply([READ])


def test_it_ignores_the_environment(monkeypatch):
    monkeypatch.setenv("REMIT_URL", "nonsense")
    monkeypatch.setenv("REMIT_TLS_CA", "/nowhere.pem")
    assert fake(READ).check("anna", "document.read", "/documents")


def test_filter_takes_objects_and_one_text():
    remit = fake(READ)
    rows = [{"path": "/documents/1"}, {"path": "/other"}, {"path": "/documents/1"}]
    assert remit.filter("anna", "document.read", iter(rows), key=lambda row: row["path"]) == [rows[0], rows[2]]
    assert remit.filter("anna", "document.read", "/documents/1") == ["/documents/1"]


def test_grants_and_memberships_end_and_the_later_end_counts(monkeypatch):
    now, hour = time.time(), timedelta(hours=1)
    remit = fake(
        CreateGroup("group:a"),
        AddMembers("group:a", "ben", until=hour),
        Grant("group:a", "/", permissions="read"),
        Grant("anna", "/", permissions="read", until=3 * hour),
        Grant("anna", "/", permissions="read", until=hour),
    )
    for hours, expected in [(0.5, [True, True]), (2, [True, False]), (4, [False, False])]:
        monkeypatch.setattr(time, "time", lambda hours=hours: now + hours * 3600)
        assert remit.check_many(Question(who, "read", "/a") for who in ("anna", "ben")) == expected


def test_patch_ends_with_its_block():
    remit = Remit()
    with patch(remit, READ):
        assert remit.check("anna", "document.read", "/documents/1")
    assert remit.token == ""
    with pytest.raises(UnauthenticatedError):
        remit.check("anna", "document.read", "/documents/1")


def test_async():
    async def main():
        async with async_fake(READ) as remit:
            await remit.move_resource("/documents", "/archive")
            assert (await remit.where("anna", "document.read")).resources == ("/archive",)
        with patch(AsyncRemit(), READ) as remit:
            assert await remit.check("anna", "document.read", "/documents/1")

    asyncio.run(main())


@pytest.mark.parametrize(
    "call", [("remove_principal", "anna"), ("remove_resource", "/a"), ("move_resource", "/a", "/b")]
)
def test_a_repeated_removal_keeps_later_grants(call):
    remit = fake(Grant("anna", "/a", permissions="read"))
    for repeated in False, True:
        remit.grant("anna", "/a", permissions="read")
        getattr(remit, call[0])(*call[1:], request_id="a" * 32)
        assert remit.check("anna", "read", "/a") == repeated
    with pytest.raises(RemitError, match="REQUEST_ID_REUSED"):
        remit.remove_principal("ben", request_id="a" * 32)


@pytest.mark.parametrize(("call", "argument"), [("who", "/a"), ("apply", [RequireGrant("a", "/a")]), ("dry_run", [])])
def test_other_calls_point_to_the_fixture(call, argument):
    with pytest.raises(UnimplementedError, match="start_node"):
        getattr(fake(), call)(argument)
