"""The paths that all SDKs and the mapping must agree on."""

import json
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from uuid import UUID

import pytest

from remit_client import InvalidArgumentError, resource, typed

VECTORS: list[dict[str, str]] = json.loads((Path(__file__).parents[3] / "testdata/identities.json").read_text())
PARSERS: dict[str, Callable[[str], str | int | UUID]] = {"text": str, "escaped": str, "int": int, "uuid": UUID}


@pytest.mark.parametrize("vector", VECTORS)
def test_a_path_agrees_with_the_mapping(vector: dict[str, str]) -> None:
    kind = vector["kind"]
    row = SimpleNamespace(id=PARSERS[kind](vector["value"]))
    row_type = typed.ResourceType[Any, Any, Any]("v", path=f"/v/{{id:{kind}}}", permissions=(), request_values={})
    if "path" not in vector:
        with pytest.raises(InvalidArgumentError, match="INVALID_ROW"):
            row_type.path(row)
        return
    assert row_type.path(row) == vector["path"]
    if kind != "text":
        assert resource("v", row.id) == vector["path"]
