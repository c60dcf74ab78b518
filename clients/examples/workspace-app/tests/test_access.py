"""Access that must end, or stay within bounds."""

import re

from support import id_of


def create_link(visitor, folder):
    page = visitor.get(visitor.do(f"{folder}/links")).text
    return re.findall(r'(\?link=.+?)"', page)[-1]


def test_a_removed_member_cannot_return_through_their_link(anna, visit, workspace):
    ben, settings = visit("ben"), f"{workspace}/settings"
    folder = ben.do(f"{workspace}/folders", name="a")
    links = [folder + create_link(creator, folder) for creator in (ben, anna)]
    assert [ben.get(link).status_code for link in links] == [200, 200]
    anna.do(f"{settings}/members/remove", id=anna.row_id(settings, "Remove Ben Okafor"))
    assert [ben.get(link).status_code for link in links] == [404, 200]


def test_a_suspension_covers_one_workspace_and_the_links_of_its_member(anna, visit, workspace):
    ben, settings = visit("ben"), f"{workspace}/settings"
    folder = ben.do(f"{workspace}/folders", name="a")
    document = ben.do(f"{folder}/documents", title="a")
    paths = [workspace, folder, f"{folder}/share", document, folder + create_link(ben, folder)]
    anna.do(f"{settings}/teams", name="Empty")
    anna.do(f"{folder}/shares", to="Empty", role="viewer")
    member = anna.row_id(settings, "Suspend Ben Okafor")
    for _ in range(2):
        anna.do(f"{settings}/members/suspend", id=member)
    anna.do(f"{folder}/shares", to="ben@example.com", role="manager")  # no grant gets round it
    assert {ben.get(path).status_code for path in paths} == {404}
    assert ben.submit(document, title="b").status_code == 404
    assert re.findall(f'"({workspace}|/w/1)"', ben.get("/").text) == ["/w/1"]
    assert "Ben" not in anna.get(f"{folder}/share").text.partition("Who has access")[2]
    anna.do(f"{settings}/members/reinstate", id=member)
    assert {ben.get(path).status_code for path in paths} == {200}

    anna.do(f"{settings}/members/suspend", id=member)
    anna.do(f"{folder}/unshare", id=anna.row_id(f"{folder}/share", "Remove Anyone with the link"))
    anna.do(f"{settings}/members/remove", id=member)
    anna.do(f"{settings}/members", email="ben@example.com")
    assert ben.get(document).status_code == 200


def test_no_role_bypasses_the_plan(anna, visit, workspace):
    gus, ben, folder = visit("gus"), visit("ben"), anna.do(f"{workspace}/folders", name="a")
    export = anna.do(f"{folder}/documents", title="a") + "/export"
    settings = anna.do(f"{workspace}/settings/roles", name="R", permissions="doc.export")
    anna.do(f"{folder}/shares", to="gus@example.com", role=anna.row_id(settings, "Delete R"), seconds=3600)
    for action, status in ("cancel", 403), ("upgrade", 200), ("cancel", 403):
        anna.do(f"{settings}/plan/{action}")
        assert {user.get(export).status_code for user in (anna, ben, gus)} == {status}
        assert {visit("hana").get(path).status_code for path in (export, workspace)} == {404}


def test_a_link_only_reads_its_folder(anna, visit, workspace):
    shared, other = (anna.do(f"{workspace}/folders", name=name) for name in ("Shared", "Hidden"))
    document = anna.do(f"{shared}/documents", title="a")
    hana, link = visit("hana"), create_link(anna, shared)
    expected = {document: 200, workspace: 200, f"{shared}/share": 403, other: 404, "/w/1": 404}
    assert {path: hana.get(path + link).status_code for path in expected} == expected
    assert "Hidden" not in hana.get(workspace + link).text
    assert hana.submit(f"{document}/assistant/summarize{link}").status_code == 404


def test_an_admin_of_two_workspaces_cannot_mix_them(anna, workspace):
    folder = anna.do(f"{workspace}/folders", name="a")
    assert not re.search("Bonuses|Finance", anna.get(workspace).text)
    assert anna.submit("/w/1/documents/2/move", parent_id=id_of(folder)).status_code == 404


def test_a_custom_role_can_lose_its_last_permission(anna, visit, workspace):
    gus, folder = visit("gus"), anna.do(f"{workspace}/folders", name="a")
    settings = anna.do(f"{workspace}/settings/roles", name="R", permissions="doc.write")
    role = anna.row_id(settings, "Delete R")
    anna.do(f"{folder}/shares", to="gus@example.com", role=role, seconds=3600)
    document = gus.do(f"{folder}/documents", title="a")
    anna.do(f"{settings}/roles", name="R", id=role)
    denied = gus.submit(document, title="b")
    assert denied.status_code == 403
    assert ">You do not have permission to do this.<" in denied.text  # and not which role has changed
    assert gus.submit(f"{document}/assistant/summarize").status_code == 403


def test_an_edited_summary_is_not_attributed_to_the_assistant(anna, workspace):
    document = anna.do(anna.do(f"{workspace}/folders", name="a") + "/documents", title="a")
    page = anna.get(anna.do(f"{document}/assistant/summarize")).text
    assert "Assistant, for" in page
    anna.do(re.search(rf"{workspace}/comments/\d+", page)[0], body="Approved.")
    assert "Assistant, for" not in anna.get(document).text
