"""Errors for calls that a node of an older release does not know."""

from ._errors import RemitError, UnimplementedError

# The request fields, and the last segments of the paths, that each feature has added.
_FEATURES = {
    "scopes": (
        "create_scoped_role",
        "create_scoped_group",
        "remove_principal_from_resource",
        "scoped-roles",
        "scoped-groups",
    ),
    "links": ("link_resource", "unlink_resource", "set_display_name", "parents", "resource-descriptions", "links"),
    "list filters": ("list-filter",),
    "fixed columns": ("fixed_columns",),
    "principal names": ("set_principal_name", "principal-descriptions"),
    "requirements": ("update_permission_rules",),
    "splits": ("split",),
    "resource stops": (
        "stop_on_resource",
        "start_on_resource",
        "remove_stops",
        "resources/stop",
        "resource-stops",
    ),
    "people": ("people",),
    "tenant history": ("tenant-events", "tenant-events/next"),
}


def reject_older_node(error: RemitError) -> None:
    """Raise a clearer error if a node did not recognize a call or a field."""
    kind = {"UNKNOWN_PATH": "path", "INVALID_BODY": "field"}.get(error.reason)
    for feature, names in _FEATURES.items():
        if kind and any(f"/{error.metadata.get(kind)}".endswith(f"/{name}") for name in names):
            raise unsupported(feature) from error


def unsupported(feature: str) -> UnimplementedError:
    message = f"the node runs an older release that does not support {feature}: upgrade every node"
    return UnimplementedError(f"{feature.upper().replace(' ', '_')}_UNSUPPORTED", message)
