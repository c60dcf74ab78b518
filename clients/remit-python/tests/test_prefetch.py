"""An authorizer finds a prefetched row again by its values, so a check never gets the decision of other ones."""

from itertools import product
from types import SimpleNamespace
from unittest.mock import patch

import pytest

from remit_client import NO_MAPPING, Authorizer, CreateRole, Grant, RemitError, SetRoleConditions, _resources
from remit_client.testing import fake
from remit_client.typed import ResourceType

DOC = ResourceType(
    "doc",
    path="/doc/{id:int}",
    parents=["/team/{team:text}"],
    values={"draft": "{draft:bool}"},
    permissions=["read", "edit"],
    request_values={"mfa": "bool"},
)


class Caseless(str):
    def __eq__(self, other):
        return self.lower() == other.lower()

    def __hash__(self):
        return hash(self.lower())


def doc(id=1, team="a", draft=False):
    return SimpleNamespace(id=id, team=team, draft=draft)


@pytest.fixture
def remit():
    role = [CreateRole("reader", permissions=["read"]), SetRoleConditions("reader", ["draft = false", "mfa = true"])]
    return fake(*role, Grant("anna", "/team/a", roles="reader"), Grant("anna", "/doc/2", permissions="edit"))


def prefetched(remit, *rows, values=None):
    access = Authorizer(remit, NO_MAPPING, "anna", values=values or {"mfa": True})
    access.prefetch(DOC, rows)
    return access


def test_a_prefetched_row_is_not_bound_again(remit):
    access = prefetched(remit, doc(), doc(2, "b"))
    with patch.object(DOC, "_bind", side_effect=AssertionError):
        decisions = [access.check(DOC, p, row) for row in (doc(), doc(2, "b")) for p in ("read", "edit")]
    assert decisions == [True, False, False, True]
    assert access.check(DOC, "read", doc(2, "b"), extra_parents=["/team/a"])


@pytest.mark.parametrize("change", [{"team": "b"}, {"draft": True}, {"team": None}])
def test_a_changed_row_is_checked_again(remit, change):
    access = prefetched(remit, row := doc())
    vars(row).update(change)
    assert not access.check(DOC, "read", row)


def test_changed_request_values_and_a_refresh_count(remit):
    access = prefetched(remit, doc(), values=(values := {"mfa": True}))
    values["mfa"] = False
    assert not access.check(DOC, "read", doc())
    values["mfa"] = True
    remit.revoke("anna", "/team/a", roles="reader")
    assert access.check(DOC, "read", doc())
    access.refresh()
    assert not access.check(DOC, "read", doc())


def test_values_that_are_only_equal_are_told_apart(remit):
    access = prefetched(remit, doc(), doc(team=Caseless("a")))
    assert not access.check(DOC, "read", doc(team=Caseless("A")))
    for row in (doc(id=True), doc(id=1.0), doc(id=[]), doc(id=2**63), object()):
        with pytest.raises(RemitError, match="INVALID_ROW"):
            access.check(DOC, "read", row)


def test_the_shortcut_for_plain_paths_accepts_only_valid_ones():
    def outcomes():
        for uri in uris:
            try:
                yield _resources.parse(uri)
            except RemitError as error:
                yield error.metadata["problem"]

    uris = ["/" + "".join(text) for text in product("a./*", repeat=4)] + [f"/a{chr(code)}" for code in range(256)]
    uris += ["/a" * 64, "/a" * 65, "/" + "a" * 2047, "/" + "a" * 2048]
    with patch.object(_resources, "_PLAINLY_VALID", SimpleNamespace(fullmatch=lambda _: None)):
        expected = list(outcomes())
    assert list(outcomes()) == expected
