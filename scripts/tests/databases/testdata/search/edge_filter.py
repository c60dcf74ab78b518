"""Converts a filter of Qdrant's REST API into the objects that its embedded engine takes, one for one."""

from typing import Any

import numpy as np
import qdrant_edge as edge

MATCHES = {"value": edge.MatchValue, "any": edge.MatchAny, "prefix": edge.MatchPrefix, "substring": edge.MatchSubstring}


def to_edge(rest: dict[str, Any]) -> edge.Filter:
    return edge.Filter(**{clause: [_condition(c) for c in conditions] for clause, conditions in rest.items()})


def _condition(rest: dict[str, Any]) -> Any:
    if rest.keys() == {"key", "match"}:
        [(kind, value)] = rest["match"].items()
        if isinstance(value, bool):  # the binding would read Python's own as an integer
            value = np.bool_(value)
        return edge.FieldCondition(rest["key"], match=MATCHES[kind](value))
    if rest.keys() == {"key", "range"}:
        return edge.FieldCondition(rest["key"], range=edge.RangeFloat(**rest["range"]))
    if rest.keys() == {"is_empty"}:
        return edge.IsEmptyCondition(**rest["is_empty"])
    if rest.keys() == {"has_id"}:
        return edge.HasIdCondition(set(rest["has_id"]))
    return to_edge(rest)
