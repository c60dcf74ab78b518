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
    assert gus.submit(document, title="b").status_code == 403
    assert gus.submit(f"{document}/assistant/summarize").status_code == 403


def test_an_edited_summary_is_not_attributed_to_the_assistant(anna, workspace):
    document = anna.do(anna.do(f"{workspace}/folders", name="a") + "/documents", title="a")
    page = anna.get(anna.do(f"{document}/assistant/summarize")).text
    assert "Assistant, for" in page
    anna.do(re.search(rf"{workspace}/comments/\d+", page)[0], body="Approved.")
    assert "Assistant, for" not in anna.get(document).text
