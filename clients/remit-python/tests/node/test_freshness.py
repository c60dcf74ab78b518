"""The results of the SQL function `freshness` on which all SDKs are tested."""

import asyncio
import inspect
import json
import math
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import pytest

from remit_client import AsyncAuthorizer, Authorizer, Question, RemitError, TableDescription

VECTORS = json.loads((Path(__file__).parents[3] / "testdata/freshness.json").read_text())
WAITING = json.loads((Path(__file__).parents[3] / "testdata/waiting.json").read_text())
DOCS = TableDescription("/ws/{ws}/doc/{id}")


@pytest.fixture(scope="module")
def project(node: Any) -> Any:
    return node.new_project()


async def result_of(call: Callable[[], object]) -> object:
    result = call()
    return await result if inspect.isawaitable(result) else result


async def assert_outcome(authz: Any, vector: dict[str, Any], token: str, allow_stale: bool) -> None:
    calls = [
        lambda: authz.check_path("read", "/ws/1/doc/1"),
        lambda: authz.list_filter(DOCS, "read"),
        authz.token,
        authz.fresh_mapping,
        authz.refresh,
    ]
    if vector["outcome"] == "unknown":
        invalid = vector.get("invalid", "(row|scope)")
        for call in calls:
            with pytest.raises(RemitError, match=f'no valid "{invalid}".*remit sync init') as failure:
                await result_of(call)
            assert failure.value.reason == "FRESHNESS_UNKNOWN"
    elif vector["outcome"] == "behind" and not allow_stale:
        for call in calls:
            with pytest.raises(RemitError, match="RELAY_BEHIND"):
                await result_of(call)
    else:
        for call in calls:
            await result_of(call)
        assert await result_of(authz.token) == (token if vector["result"]["token"] else None)
        assert await result_of(authz.fresh_mapping) == vector.get("mapping", ".")
        assert await result_of(authz.refresh) is (vector["outcome"] == "current")


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: vector["name"])
def test_only_an_explicit_answer_is_fresh(project: Any, vector: dict[str, Any]) -> None:
    project.client.grant("user:1", "/ws/1", permissions=["read"])
    token = project.client.token
    text = vector["result"] if isinstance(vector["result"], str) else json.dumps(vector["result"])
    result = text.replace("TOKEN", token)

    async def main() -> None:
        async with project.async_client() as async_client:
            for kind, client in ((Authorizer, project.client), (AsyncAuthorizer, async_client)):
                for allow_stale in (False, True):
                    authz = kind(client, None, "user:1", "/ws/1", wait=0, allow_stale=allow_stale)
                    await assert_outcome(authz, vector, token, allow_stale)

    with (
        patch("remit_client._authorizer.read_committed", return_value=result),
        patch("remit_client._async_authorizer.async_read_committed", return_value=result),
    ):
        asyncio.run(main())


def call_step(authz: Any, step: dict[str, Any]) -> object:
    if step["call"] == "check":
        options = {"expected": step["expected"]} if "expected" in step else {}
        return authz.check_path("read", step["on"][0], **options)
    if step["call"] == "prefetch":
        return authz.prefetch_paths(["read"], step["on"])
    if step["call"] == "explain":
        return authz.explain_path("read", step["on"][0])
    if step["call"] == "list":
        return authz.list_filter(DOCS, "read")
    return getattr(authz, step["call"])()


async def assert_step(authz: Any, scenario: dict[str, Any], step: dict[str, Any], tokens: dict[str, str]) -> None:
    queries: list[object] = []
    sent: list[int] = []

    def read(_: object, query: Any) -> str:
        horizon = json.loads("{" + query.parameters["tail"])
        assert "partial" not in horizon
        queries.append({option: horizon[option] for option in ("own", "standby", "staleness")})
        name = step["results"][min(len(queries), len(step["results"])) - 1]
        result = WAITING["results"][name]
        return json.dumps(result | {"token": tokens.get(result["token"])})

    def check_many(questions: list[Question], token: str, **_: object) -> list[bool]:
        sent.append(len(questions))
        allowed = ("/old", "/new") if token == tokens["NEW"] else ("/old",)
        return [q.resource.endswith(allowed) for q in questions]

    def explain(_subject: object, _permission: str, resource: str, token: str, **_: object) -> SimpleNamespace:
        if reason := {"unreadable": "PERMISSION_MISSING", "stopped": "API_KEY_STOPPED"}.get(resource.split("/")[-2]):
            raise RemitError(reason, "Permission denied")
        allowed = ("/old", "/changed", "/new") if token == tokens["NEW"] else ("/old", "/changed")
        cause = SimpleNamespace(code="NOT_GRANTED", message="", public_message="Ask for access.")
        return SimpleNamespace(allowed=resource.endswith(allowed), cause=None if "uncaused" in resource else cause)

    with (
        patch("remit_client._authorizer.read_committed", side_effect=read),
        patch("remit_client._async_authorizer.async_read_committed", side_effect=read),
        patch.object(authz._client, "check_many", side_effect=check_many),
        patch.object(authz._client, "explain", side_effect=explain),
    ):
        if step["want"] in ("RELAY_BEHIND", "FRESHNESS_UNKNOWN", "API_KEY_STOPPED"):
            with pytest.raises(RemitError, match=step.get("message", "") + ".*" + step["want"]):
                await result_of(lambda: call_step(authz, step))
        elif step["call"] == "explain":
            why: Any = await result_of(lambda: call_step(authz, step))
            assert f"{json.dumps(why.allowed)}|{why.staff_only.code}|{why.public_message}" == step["want"]
        else:
            got = await result_of(lambda: call_step(authz, step))
            assert got == {"true": True, "false": False, "ok": got, **tokens}[step["want"]]
    options = {
        "own": step["call"] not in ("token", "refresh"),
        "standby": "allow_standby" in scenario,
        "staleness": "max_staleness" in scenario,
    }
    assert queries == [options] * len(queries if step.get("repeats") else step["results"])
    assert len(queries) < 20
    assert sent == step["sent"]
    assert authz.staleness == step.get("staleness", 0)


@pytest.fixture(scope="module")
def tokens(project: Any) -> dict[str, str]:
    return {name: project.client.grant(f"user:{name}", "/ws/1", permissions=["read"]) for name in ("OLD", "NEW")}


@pytest.mark.parametrize("kind", [Authorizer, AsyncAuthorizer])
@pytest.mark.parametrize("scenario", WAITING["scenarios"], ids=lambda scenario: scenario["name"])
def test_waiting(
    project: Any, tokens: dict[str, str], scenario: dict[str, Any], kind: Any, caplog: pytest.LogCaptureFixture
) -> None:
    options = {name: scenario[name] for name in ("max_staleness", "allow_stale", "allow_standby") if name in scenario}

    async def main() -> None:
        async with project.async_client() as async_client:
            client = project.client if kind is Authorizer else async_client
            authz = kind(client, None, "user:1", "/ws/1", wait=scenario["wait_ms"] / 1000, **options)
            for step in scenario["steps"]:
                await assert_step(authz, scenario, step, tokens)

    asyncio.run(main())
    if kind is AsyncAuthorizer:  # its client is new, so it has not warned yet
        is_stale = any("staleness" in step for step in scenario["steps"])
        assert caplog.text.count("max_staleness accepts") == int(is_stale)


@pytest.mark.parametrize(
    "options",
    [
        *({"max_staleness": value} for value in (-1, math.inf, math.nan, True, "60")),
        {"max_staleness": 60, "allow_stale": True},
        {"allow_standby": "false"},
        {"wait": None},
        {"wait": "2"},
    ],
)
def test_invalid_options(project: Any, options: dict[str, Any]) -> None:
    with pytest.raises((ValueError, TypeError), match=next(iter(options))):
        Authorizer(project.client, None, "user:1", **options)
