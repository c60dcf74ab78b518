"""The results of the SQL function `freshness` on which all SDKs are tested."""

import asyncio
import inspect
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

from remit_client import AsyncAuthorizer, Authorizer, RemitError, TableDescription

VECTORS = json.loads((Path(__file__).parents[3] / "testdata/freshness.json").read_text())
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
        authz.refresh,
    ]
    if vector["outcome"] == "unknown":
        invalid = vector.get("invalid", "row")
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
