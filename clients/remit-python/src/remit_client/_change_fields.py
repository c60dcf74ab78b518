"""The request fields of changes."""

from datetime import datetime, timedelta, timezone

from . import _changes as c
from ._errors import InvalidArgumentError
from ._link_fields import delete_link_fields, link_fields
from ._questions import Json, principal_fields


def change_fields(change: c.Change) -> Json:
    match change:
        case c.CreatePermission():
            return {"create_permission": _named(change)}
        case c.UpdatePermission(new_name=new_name):
            return {"update_permission": {**_named(change), "new_name": new_name}}
        case c.UpdatePermissionRules(name, add_requirements=add, remove_requirements=remove, reserved=reserved):
            rules = {"add_requirements": _requirements(add), "remove_requirements": _requirements(remove)}
            return {"update_permission_rules": {"permission": name, **rules, "reserved": reserved}}
        case c.DeletePermission(name):
            return {"delete_permission": {"name": name}}
        case c.CreateRole(permissions=permissions, roles=roles):
            return {"create_role": {**_named(change), "permissions": permissions, "included_roles": {"roles": roles}}}
        case c.UpdateRole(name, new_name=new_name, permissions=permissions, roles=roles, description=description):
            role = {"id": name, "name": new_name, "description": description, "permissions": permissions}
            return {"update_role": {**role, "included_roles": {"roles": roles}}}
        case c.DeleteRole(name):
            return {"delete_role": {"id": name}}
        case c.CreateScopedRole(name, scope, permissions=permissions, roles=roles, description=description):
            role = {"name": name, "scope": scope, "description": description, "permissions": permissions}
            return {"create_scoped_role": {**role, "included_roles": {"roles": roles}}}
        case c.SetRoleConditions(name, conditions):
            return {"set_role_conditions": {"role": name, "conditions": conditions, "always": not conditions}}
        case c.Grant(until=until):
            return {"grant": _grant_fields(change), **_until_field(until)}
        case c.Revoke():
            return {"revoke": _grant_fields(change)}
        case c.CreateGroup():
            return {"create_group": _named(change)}
        case c.DeleteGroup(name):
            return {"delete_group": {"name": name}}
        case c.CreateScopedGroup(name, scope, description=description):
            return {"create_scoped_group": {"name": name, "scope": scope, "description": description}}
        case c.AddMembers(name, members, until=until):
            return {"add_members": {"name": name, "members": members}, **_until_field(until)}
        case c.RemoveMembers(name, members):
            return {"remove_members": {"name": name, "members": members}}
        case c.RemovePrincipalFromResource(principal, resource):
            return {"remove_principal_from_resource": {**principal_fields(principal), "resource_uri": resource}}
        case c.CloseResource(resource):
            return {"close_resource": {"resource_uri": resource}}
        case c.OpenResource(resource):
            return {"open_resource": {"resource_uri": resource}}
        case c.LinkResource(until=until):
            return link_fields(change) | _until_field(until)
        case c.DeleteLink(at=at):
            return delete_link_fields(change) | _until_field(at)
        case c.UnlinkResource(resource, parent):
            return {"unlink_resource": {"resource_uri": resource, "parent_uri": parent}}
        case c.SetDisplayName(resource, name):
            return {"set_display_name": {"resource_uri": resource, **_display_name_field(name)}}
        case c.SetPrincipalName(principal, name):
            return {"set_principal_name": {**principal_fields(principal), **_display_name_field(name)}}
        case c.StopPrincipal(principal):
            return {"stop_principal": principal_fields(principal)}
        case c.StartPrincipal(principal):
            return {"start_principal": principal_fields(principal)}
        case c.StopOnResource():
            return {"stop_on_resource": stop_fields(change)}
        case c.StartOnResource(keep_limited=keep_limited):
            return {"start_on_resource": {**stop_fields(change), "keep_limited": keep_limited}}
        case c.RemovePrincipal(principal):
            return {"remove_principal": principal_fields(principal)}
        case c.RemoveResource(resource, remove_stops=remove_stops):
            return {"remove_resource": {"resource_uri": resource, "remove_stops": remove_stops}}
        case c.MoveResource(resource, to):
            return {"move_resource": {"resource_uri": resource, "new_resource_uri": to}}
        case c.RequireGrant():
            return {"require": {"grant_exists": _grant_fields(change, "principal_id")}}
        case c.RequireNoGrant():
            return {"require": {"grant_missing": _grant_fields(change, "principal_id")}}
        case c.RequireUnchanged(token):
            return {"require": {"unchanged_since": token}}
        case c.RequireEffectUnchanged(token):
            return {"require": {"effect_unchanged_since": token}}
    raise TypeError(f"invalid change {change!r}: expected a Grant, a Revoke or another remit_client change")


def stop_fields(change: c.StopOnResource | c.StartOnResource) -> Json:
    if change.principal == "":
        message = "the principal of the stop is empty: pass a principal, or EVERYONE"
        raise InvalidArgumentError("INVALID_NAME", message, {"field": "principal"})
    if change.permissions == ():  # to a node, that would mean all
        raise InvalidArgumentError("INCOMPLETE_REQUEST", "permissions is empty: pass at least one, or None for all")
    fields = {"resource_uri": change.resource, "permissions": change.permissions or ()}
    return principal_fields(change.principal) | fields


def _display_name_field(name: str) -> Json:
    return {"display_name": name and name.encode(errors="ignore").decode()}  # a request cannot carry lone surrogates


def _requirements(given: c.Requirements) -> list[Json]:
    requirements = (r if isinstance(r, c.Requirement) else c.Requirement(r) for r in given)
    return [{"permission": r.permission, **({"on": r.on} if r.on else {})} for r in requirements]


def _named(change: c.CreatePermission | c.UpdatePermission | c.CreateRole | c.CreateGroup) -> Json:
    return {"name": change.name, **({"description": change.description} if change.description else {})}


def _grant_fields(change: c.Grant | c.Revoke | c.RequireGrant | c.RequireNoGrant, principal: str = "user_id") -> Json:
    rest = {"resource_uri": change.resource, "permissions": change.permissions, "roles": change.roles}
    return principal_fields(change.principal, principal) | rest


def _until_field(until: c.Until) -> Json:
    if until is None:
        return {}
    if isinstance(until, timedelta):  # by the clock of the cluster, and the same text if the write is repeated
        return {"until": f"{until.total_seconds():.3f}s"}
    if not isinstance(until, datetime):
        raise TypeError(f"invalid until {until!r}: expected a timezone-aware datetime or a timedelta")
    if until.utcoffset() is None:
        raise ValueError(f"until {until} has no time zone: add one, such as tzinfo=timezone.utc")
    return {"until": until.astimezone(timezone.utc).isoformat()}
