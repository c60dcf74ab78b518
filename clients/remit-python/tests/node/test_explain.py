import asyncio
import json
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

import pytest
from fastapi.encoders import jsonable_encoder

from remit_client import NO_MAPPING, AsyncAuthorizer, Authorizer, Grant, Remit, RemitError, Subject
from resource_types import ISSUE

POLICY = Path(__file__).parents[3] / "testdata/generated/policy.yaml"
TEAM = "/ws/1/team/a"
MAINTAINER = Subject("user:9", groups=["group:maintainers"])


def issue(**columns):
    defaults = {"workspace_id": 1, "id": 7, "team_id": "a", "confidential": False, "reporter_id": None}
    return SimpleNamespace(**defaults | columns)


@pytest.fixture(scope="module")
def project(node):
    project = node.new_project(POLICY)
    grants = [Grant("user:1", TEAM, roles="reader"), Grant("group:maintainers", TEAM, roles="maintainer")]
    project.client.apply([*grants, Grant("agent:1", "/ws/2", roles="reader")])
    return project


@pytest.mark.parametrize(
    ("who", "row", "values", "parents", "code"),
    [
        ("user:1", issue(), {}, [], ""),
        ("user:1", issue(confidential=True), {}, [], "CONDITION_NOT_MET"),
        ("user:1", issue(team_id="b"), {}, [], "NOT_GRANTED"),
        ("user:1", issue(team_id="b"), {}, [TEAM], ""),
        (MAINTAINER, issue(), {"mfa": True}, [], ""),
        (MAINTAINER, issue(), {"mfa": False}, [], "CONDITION_NOT_MET"),
        (Subject("user:1", actor="agent:1"), issue(), {}, [], "NOT_GRANTED"),
    ],
)
def test_a_row_is_explained_as_it_is_checked(project, remit, who, row, values, parents, code):
    async def explain_all():
        async with project.async_client() as client:
            authz = Authorizer(remit, NO_MAPPING, who, values=values)
            async_authz = AsyncAuthorizer(client, NO_MAPPING, who, values=values)
            return [
                authz.explain(ISSUE, "issue.read", row, extra_parents=parents),
                await async_authz.explain(ISSUE, "issue.read", row, extra_parents=parents),
                ISSUE.explain(remit, who, "issue.read", row, values=values, extra_parents=parents),
                await ISSUE.aexplain(client, who, "issue.read", row, values=values, extra_parents=parents),
            ]

    for why in asyncio.run(explain_all()):
        details = why.staff_only
        assert (why.allowed, bool(why), details.code) == (not code, not code, code)
        if why:
            assert (why.public_message, len(details.explanation.sources)) == ("", 1)
            continue
        cause = details.explanation.cause
        assert (why.public_message, details.message) == (cause.public_message, cause.message)
        assert (cause.facts.resource, cause.facts.is_actor) == ("/ws/1/issue/7", bool(getattr(who, "actor", None)))
        assert jsonable_encoder(why) == {"allowed": False, "public_message": cause.public_message}
        assert str(why) == cause.public_message
        assert code not in repr(why)


def test_an_unsaved_row_is_explained_with_the_id_of_its_check(remit):
    with patch.object(remit, "check_many", wraps=remit.check_many) as checks:
        why = Authorizer(remit, NO_MAPPING, "user:1").explain(ISSUE.unsaved(), "issue.edit", issue(id=None))
    [question] = checks.call_args.args[0]
    assert why.staff_only.explanation.cause.facts.resource == question.resource


def test_a_remembered_decision_stands(remit):
    authz = Authorizer(remit, NO_MAPPING, "user:2")
    assert not authz.check(ISSUE, "issue.read", issue())
    remit.grant("user:2", TEAM, roles="reader")
    why = authz.explain(ISSUE, "issue.read", issue())
    assert (why.allowed, why.staff_only.code, why.staff_only.explanation) == (False, "ACCESS_CHANGED", None)
    authz.refresh()
    assert authz.explain(ISSUE, "issue.read", issue())


def test_only_shadow_mode_accepts_an_invalid_row(project, remit):
    row = issue(id="seven")
    with pytest.raises(RemitError, match="INVALID_ROW"):
        Authorizer(remit, NO_MAPPING, "user:1").explain(ISSUE, "issue.read", row, expected=True)
    with Remit(url=project.url, key=project.key, project=project.project, shadow=True) as shadow:
        for expected in True, False:
            for why in (
                Authorizer(shadow, None, "user:1").explain(ISSUE, "issue.read", row, expected=expected),
                ISSUE.explain(shadow, "user:1", "issue.read", row, expected=expected),
            ):
                assert (why.allowed, why.staff_only.code) == (expected, "SHADOW_MODE")


def test_a_key_that_can_only_check_gets_the_decision(node, project):
    created = json.loads(node.cli("key", "create", "checks", "--project", project.project, "-o", "json"))
    with Remit(url=project.url, key=created["api_key"]["key"], project=project.project) as client:
        for who, allowed in ("user:1", True), ("user:3", False):
            for why in (
                Authorizer(client, NO_MAPPING, who).explain(ISSUE, "issue.read", issue()),
                ISSUE.explain(client, who, "issue.read", issue()),
            ):
                assert (why.allowed, why.staff_only.code) == (allowed, "KEY_CANNOT_EXPLAIN")
                assert "remit key create NAME --admin-role viewer" in why.staff_only.message
