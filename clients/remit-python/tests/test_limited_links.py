"""What the shared cases cannot show about limited links."""

from datetime import timedelta
from typing import Any

import pytest

from remit_client import (
    NO_LIMIT,
    NO_MAPPING,
    Authorizer,
    CreateRole,
    DeleteLink,
    Grant,
    InvalidArgumentError,
    LinkResource,
    PreviousLink,
    TableDescription,
)
from remit_client._change_fields import change_fields
from remit_client.testing import fake

GIVEN = CreateRole("viewer", permissions="read"), Grant("anna", "/team", permissions="read")
LIMITS: list[dict[str, Any]] = [{"holders_of": "pass"}, {"up_to": "viewer"}, {"until": timedelta(days=1)}]


@pytest.mark.parametrize("name", ["holders_of", "up_to"])
@pytest.mark.parametrize("value", [None, "", " ", False, ()])
def test_a_missing_value_is_not_a_link_without_limits(name: str, value: object) -> None:
    limit: dict[str, Any] = {name: value}
    replacement = LinkResource("/a", "/b", previous=PreviousLink("/c", **limit))
    for change in LinkResource("/a", "/b", **limit), DeleteLink("/a", "/b", **limit), replacement:
        with pytest.raises(InvalidArgumentError, match=f"invalid {name}"):
            change_fields(change)


def test_a_permanent_link_without_limits_needs_no_newer_node() -> None:
    link = LinkResource("/a", "/b", holders_of=NO_LIMIT, up_to=NO_LIMIT)
    assert change_fields(link) == {"link_resource": {"resource_uri": "/a", "parent_uri": "/b"}}


@pytest.mark.parametrize("limit", LIMITS)
def test_previous_parent_moves_only_plain_links(limit: dict[str, Any]) -> None:
    with pytest.raises(InvalidArgumentError, match="PreviousLink"):
        change_fields(LinkResource("/a", "/b", previous_parent="/c", **limit))


@pytest.mark.parametrize("limit", LIMITS)
def test_a_listed_link_is_not_a_parent_but_can_be_deleted(limit: dict[str, Any]) -> None:
    remit = fake(*GIVEN, LinkResource("/space", "/team", **limit))  # which also creates the pass
    [link] = remit.links_from("/space")
    for use in (
        lambda: remit.check("anna", "read", "/space", parents=[link]),
        lambda: remit.where("anna", "read", parents=[link]),
        lambda: Authorizer(remit, NO_MAPPING, "anna").check_path("read", "/space", parents=[link]),
        lambda: TableDescription("/doc/{id}", parents=[link]),
    ):
        with pytest.raises(InvalidArgumentError, match="only a stored link"):
            use()
    remit.delete_link(link.resource, link.parent, **link.limits)
    assert remit.links_from("/space") == []
