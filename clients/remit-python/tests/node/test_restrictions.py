"""Requirements and stops in the queries that the shared cases lack."""

import pytest

import remit_client as rc

DOC = "/ws/1/doc"
PLAN = rc.Requirement("plan", on="/ws/*")


def test_requirements(remit):
    before = remit.apply([rc.CreatePermission("plan"), rc.Grant("anna", DOC, roles="reader")])
    remit.update_permission_rules("read", add_requirements=PLAN, reserved=True)
    assert [(p.name, p.requirements) for p in remit.permissions() if p.reserved] == [("read", (PLAN,))]
    [change] = next(remit.watch(after=before)).changes
    assert (change.type, change.requirements, change.reserved) == ("PERMISSION", (PLAN,), True)

    why = remit.explain("anna", "read", DOC)
    assert (why.denial.reason, why.denial.restricted.resource) == ("REQUIREMENT_NOT_MET", DOC)
    [unmet] = why.requirements
    assert (unmet.permission, unmet.on, unmet.resource, unmet.met) == ("plan", "/ws/*", "/ws/1", False)

    remit.grant("group:directory", "/ws/1", permissions="plan")
    with pytest.raises(rc.FailedPreconditionError, match="LIST_INCOMPLETE"):
        remit.who(DOC, "read")
    holders = remit.who(DOC, "read", accept_incomplete=True)
    assert (holders, holders.incomplete, holders.partial_groups) == ([], True, ("group:directory",))

    remit.update_permission_rules("read", add_requirements="plan")
    effect = remit.dry_run([rc.Grant("ben", DOC, roles="reader")])
    assert [(d.principal, d.unmet_requirement) for d in effect.unmet_differences] == [("ben", "plan")]


def test_alternatives(remit):
    either = "(public = true) or plan"
    remit.apply([rc.CreatePermission("plan"), rc.Grant("anna", DOC, roles="reader")])
    remit.update_permission_rules("read", add_requirements=either)
    assert [p.requirements for p in remit.permissions() if p.name == "read"] == [(rc.Requirement(either),)]
    [result] = remit.explain("anna", "read", DOC, values={"public": "true"}).requirements
    assert [one.met for one in result.alternatives] == [True, False]


def test_dry_runs_reject_ambiguous_conditions(remit):
    with pytest.raises(rc.InvalidArgumentError, match="archived"):
        remit.dry_run([rc.SetRoleConditions("reader", ["status != archived and tier != free"])])


def test_split(remit):
    remit.grant("anna", "/ws", roles="reader")
    remit.stop_on_resource("anna", "/ws/2", permissions="read")
    assert remit.split_permission("list", like="read", reason="why") == remit.token
    assert remit.filter("anna", "list", [DOC, "/ws/2/doc"]) == [DOC]


def test_stops(remit):
    before = remit.grant(rc.EVERYONE, "/ws", roles="reader")
    assert remit.stop_on_resource("anna", "/ws/1", permissions="read", reason="why").token == remit.token
    event = next(remit.watch(after=before))
    assert (event.reason, event.changes[0].type, event.changes[0].permissions) == ("why", "RESOURCE_STOP", ("read",))
    denial = remit.explain("anna", "read", DOC).denial
    assert (denial.reason, denial.stop) == ("STOPPED_ON_RESOURCE", rc.ResourceStop("anna", "/ws/1", ("read",)))
    with pytest.raises(rc.FailedPreconditionError, match="STOPPED_RESOURCES"):
        remit.who(DOC, "read")
    assert [holder.exceptions for holder in remit.who(DOC, "read", accept_stops=True)] == [("anna",)]
    assert [holder.exceptions for holder in remit.who("/ws", "read")] == [()]
