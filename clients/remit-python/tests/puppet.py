"""Calls the client for each line of JSON that it reads, and prints the result. With --async, it calls AsyncRemit.

scripts/tests/clients/puppet.go of the repository has the commands.
"""

import asyncio
import inspect
import json
import sys
import threading
from collections.abc import Callable, Iterable
from datetime import datetime
from typing import Any

import psycopg

import remit_client as rc

Json = dict[str, Any]


def principal(fields: Json) -> str | rc.Everyone:
    return rc.EVERYONE if fields.get("everyone") else str(fields.get("principal", ""))


def subject(fields: Json) -> rc.Subject:
    return rc.Subject(principal(fields), groups=fields.get("groups", ()), actor=fields.get("actor"))


def question(fields: Json) -> rc.Question:
    permission, resource = fields.get("permission", ""), fields.get("resource", "")
    parents = [*fields.get("parents", ()), *(rc.Link(**link) for link in fields.get("links", ()))]
    return rc.Question(subject(fields), permission, resource, values=fields.get("values"), parents=parents)


def change(fields: Json) -> rc.Change:
    name, resource, members = fields.get("name", ""), fields.get("resource", ""), fields.get("members", ())
    rights = pick(fields, "permissions", "roles")
    scope, described = fields.get("scope", ""), pick(fields, "description")
    until, parent = time_in(fields, "until"), fields.get("parent", "")
    limits = pick(fields, "holders_of", "up_to")
    replaces = rc.PreviousLink(**fields["replaces"]) if "replaces" in fields else None
    kinds: dict[str, Callable[[], rc.Change]] = {
        "create_permission": lambda: rc.CreatePermission(name),
        "create_role": lambda: rc.CreateRole(name, **rights),
        "create_scoped_role": lambda: rc.CreateScopedRole(name, scope, **rights, **described),
        "set_role_conditions": lambda: rc.SetRoleConditions(name, fields.get("conditions", ())),
        "grant": lambda: rc.Grant(principal(fields), resource, until=until, **rights),
        "revoke": lambda: rc.Revoke(principal(fields), resource, **rights),
        "create_group": lambda: rc.CreateGroup(name),
        "create_scoped_group": lambda: rc.CreateScopedGroup(name, scope, **described),
        "add_members": lambda: rc.AddMembers(name, members, until=until),
        "remove_members": lambda: rc.RemoveMembers(name, members),
        "remove_principal_from_resource": lambda: rc.RemovePrincipalFromResource(fields.get("principal", ""), resource),
        "close_resource": lambda: rc.CloseResource(resource),
        "open_resource": lambda: rc.OpenResource(resource),
        "link_resource": lambda: rc.LinkResource(resource, parent, previous_parent=fields.get("previous")),
        "unlink_resource": lambda: rc.UnlinkResource(resource, parent),
        "put_link": lambda: rc.LinkResource(resource, parent, until=until, previous=replaces, **limits),
        "delete_link": lambda: rc.DeleteLink(resource, parent, at=time_in(fields, "at"), **limits),
        "set_display_name": lambda: rc.SetDisplayName(resource, name),
        "set_principal_name": lambda: rc.SetPrincipalName(fields.get("principal", ""), name),
        "stop_principal": lambda: rc.StopPrincipal(fields.get("principal", "")),
        "start_principal": lambda: rc.StartPrincipal(fields.get("principal", "")),
        "stop_on_resource": lambda: rc.StopOnResource(principal(fields), resource, **rights),
        "start_on_resource": lambda: rc.StartOnResource(
            principal(fields), resource, **pick(fields, "permissions", "keep_limited")
        ),
        "update_permission_rules": lambda: rc.UpdatePermissionRules(
            name,
            add_requirements=[rc.Requirement(**required) for required in fields.get("add", ())],
            remove_requirements=[rc.Requirement(**required) for required in fields.get("remove", ())],
            reserved=fields.get("reserved"),
        ),
    }
    return kinds[fields["kind"]]()


def time_in(fields: Json, name: str) -> datetime | None:
    return datetime.fromisoformat(fields[name].replace("Z", "+00:00")) if name in fields else None


def link_line(link: rc.Link) -> str:
    date = link.until.date().isoformat() if link.until else ""
    return "|".join((link.resource, link.parent, link.holders_of or "", link.up_to or "", date))


def explanation_lines(why: rc.Explanation) -> list[str]:
    if why.cause is None or why.denial is None:
        return [link_line(link) for link in why.sources[0].links]
    facts = why.cause.facts
    lines = ["|".join((why.cause.code, facts.on or "", facts.parent or "", facts.pass_ or ""))]
    if blocking := why.denial.blocking_link:
        lines += [link_line(blocking.link), json.dumps(blocking.pass_missing)]
    return lines


def tenant_lines(events: Iterable[rc.TenantEvent]) -> list[str]:
    return [
        "|".join((e.tenant, e.on_behalf_of, c.action, c.type, str(c.principal), c.name, c.resource, c.parent))
        + (f"|{c.holders_of}|{c.up_to}" if c.type == "LIMITED_LINK" else "")
        for e in events
        for c in e.changes
    ]


def pick(fields: Json, *names: str) -> Json:
    return {name: fields[name] for name in names if name in fields}


def values_in(node: rc.FilterNode) -> list[str]:
    return [*node.values, *(value for operand in node.operands for value in values_in(operand))]


class Puppet:
    def __init__(self, is_async: bool) -> None:
        self.is_async = is_async
        self.client: Any = None
        # The loop goes on between commands, as it does in a server.
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def wait(self, result: Any) -> Any:
        return asyncio.run_coroutine_threadsafe(result, self.loop).result() if inspect.iscoroutine(result) else result

    def replace(self, client: rc.Remit | rc.AsyncRemit | None) -> None:
        if self.client:
            self.wait(self.client.aclose() if self.is_async else self.client.close())
        self.client = client

    def open(self, settings: Json) -> None:
        options = pick(settings, "key", "project", "ca")
        if "timeout_ms" in settings:
            options["timeout"] = settings["timeout_ms"] / 1000
        if "cache_ms" in settings:
            options["cache"] = rc.Cache(max_age=settings["cache_ms"] / 1000)
        self.replace((rc.AsyncRemit if self.is_async else rc.Remit)(settings["urls"], **options))

    def call_list(self, command: Json, asked: rc.Question) -> Any:
        arguments = asked.subject, asked.permission, rc.TableDescription(asked.resource, parents=asked.parents)
        options, rows = pick(command, "below", "fixed", "max_values", "size"), command.get("rows", [])
        if command["op"] == "list_filter":
            return sorted(values_in(self.wait(self.client.list_filter(*arguments, **options)).tree))

        def query(_: rc.ListFilter, after: int | None, limit: int) -> Any:
            places = range(0 if after is None else after + 1, len(rows))[:limit]
            return asyncio.sleep(0, places) if self.is_async else places

        return self.client.list_page(*arguments, query, columns_of=rows.__getitem__, **options)

    def authorize(self, settings: Json, asked: rc.Question) -> Any:
        connection: Any = psycopg.AsyncConnection if self.is_async else psycopg.Connection
        kind: Any = rc.AsyncAuthorizer if self.is_async else rc.Authorizer
        db = self.wait(connection.connect(settings["database"])) if "database" in settings else rc.NO_MAPPING
        authz = kind(self.client, db, asked.subject, wait=0, **pick(settings, "schema", "allow_stale"))

        def query(*_: object) -> Any:
            return asyncio.sleep(0, [{"id": "1"}]) if self.is_async else [{"id": "1"}]

        try:
            if settings["call"] == "check":
                return self.wait(authz.check_path(asked.permission, asked.resource))
            if settings["call"] == "explain":
                return self.wait(authz.explain_path(asked.permission, asked.resource)).allowed
            if settings["call"] == "list_page":
                table = rc.TableDescription(asked.resource + "/{id}")
                return bool(self.wait(authz.list_page(table, asked.permission, query, size=1)))
            fresh = {"token": self.wait(authz.token()), "fresh_mapping": self.wait(authz.fresh_mapping())}
            return bool(self.wait(self.client.who(asked.resource, asked.permission, **fresh)))
        finally:
            if db is not rc.NO_MAPPING:
                self.wait(db.close())

    def call(self, command: Json) -> Any:
        client, asked, resources = self.client, question(command), command.get("resources", [])
        changes = [change(fields) for fields in command.get("changes", ())]
        fresh = pick(command, "token", "consistent", "fresh_mapping")
        options = {"values": asked.values, "parents": asked.parents, **fresh}
        origin = pick(command, "reason", "on_behalf_of", "request_id", "everywhere")
        match command["op"]:
            case "open":
                return self.open(command["settings"])
            case "authorize":
                return self.authorize(command["authorizer"], asked)
            case "check":
                return client.check(asked.subject, asked.permission, asked.resource, **options)
            case "check_many":
                return client.check_many(map(question, command.get("questions", ())), **fresh)
            case "filter":
                return client.filter(asked.subject, asked.permission, resources, **options)
            case "where":
                options |= pick(command, "below")
                where = self.wait(client.where(asked.subject, asked.permission, **options))
                return [resource for resource in resources if where.covers(resource)]
            case "list_filter" | "list_page":
                return self.call_list(command, asked)
            case "scoped_roles" | "scoped_groups" as op:
                records = self.wait(getattr(client, op)(command.get("scope", ""), **fresh))
                return [{name: value for name, value in vars(record).items() if value} for record in records]
            case "describe_resources":
                return [
                    [one.resource, one.display_name, one.parents, one.closed, *map(link_line, one.limited_links)]
                    for one in self.wait(client.describe_resources(resources, **fresh))
                ]
            case "describe_principals":
                named = self.wait(client.describe_principals(command.get("names", ()), **fresh))
                return [[one.principal, one.display_name] for one in named]
            case "linked_children":
                return client.linked_children(asked.resource, **fresh)
            case "links_from" | "links_to" as op:
                return [link_line(link) for link in self.wait(getattr(client, op)(asked.resource, **fresh))]
            case "explain_links":
                why = self.wait(client.explain(asked.subject, asked.permission, asked.resource, **options))
                return explanation_lines(why)
            case "put_link":
                return client.link(**vars(changes[0]), **origin)
            case "grant" | "revoke" | "link" | "unlink" | "set_display_name" | "set_principal_name" as op:
                return getattr(client, op)(**vars(changes[0]), **origin)
            case "start_on_resource" | "update_permission_rules" | "delete_link" as op:
                return getattr(client, op)(**vars(changes[0]), **origin)
            case "stop_on_resource":
                result = self.wait(client.stop_on_resource(**vars(changes[0]), **origin))
                return [[access.resource, access.permissions] for access in result.remaining]
            case "resource_stops":
                selected = pick(command, "permission", "include_above") | {"principal": principal(command) or None}
                stops = self.wait(client.resource_stops(asked.resource, **selected, **fresh))
                return [
                    ["" if s.principal is rc.EVERYONE else s.principal, s.resource, s.permissions or []] for s in stops
                ]
            case "apply":
                return client.apply(changes, **origin)
            case "remove_principal":
                return client.remove_principal(command.get("principal", ""), **origin)
            case "remove_principal_from_resource":
                return client.remove_principal_from_resource(command.get("principal", ""), asked.resource, **origin)
            case "remove_resource":
                return client.remove_resource(asked.resource, **pick(command, "remove_stops"), **origin)
            case "move_resource":
                return client.move_resource(asked.resource, command.get("to", ""), **origin)
            case "watch":
                events = client.watch(after=command["token"], on_behalf_of=command["on_behalf_of"])
                reasons: list[str] = []
                while command["reason"] not in reasons:
                    reasons.append(self.wait(anext(events) if self.is_async else next(events)).reason)
                return reasons
            case "tenant_history":
                selected, cursor = pick(command, "principal", "resource", "on_behalf_of"), None
                listed: list[rc.TenantEvent] = []
                while cursor != "":
                    page = self.wait(
                        client.tenant_history(command.get("scope", ""), limit=2, cursor=cursor, **selected)
                    )
                    listed, cursor = [*listed, *page.events], page.next_cursor
                return tenant_lines(listed)
            case "watch_tenant_history":
                scope = command.get("scope", "")
                whose = {"pattern" if "*" in scope else "tenant": scope}
                batches = client.watch_tenant_history(**whose, after=command.get("token"), from_oldest=True)
                return tenant_lines(self.wait(anext(batches) if self.is_async else next(batches)).events)
            case "token":
                return client.token
            case "resource":
                return rc.resource(*command.get("names", ()))
            case "scoped_name":
                return rc.scoped_name(command.get("name", ""), command.get("scope", ""))
        raise ValueError(f"unknown op {command['op']!r}")


def main() -> None:
    puppet = Puppet("--async" in sys.argv[1:])
    for line in sys.stdin.buffer:
        try:
            reply = {"result": puppet.wait(puppet.call(json.loads(line)))}
        except rc.RemitError as e:
            reply = {"error": {"code": e.code, "reason": e.reason, "message": e.message, "metadata": e.metadata}}
        print(json.dumps(reply), flush=True)
    puppet.replace(None)


if __name__ == "__main__":
    main()
