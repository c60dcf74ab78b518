"""Once a restriction is committed, no outsider is allowed: not with a paused relay, and not by a lagging node."""

import os
import signal
import threading
from contextlib import ExitStack, contextmanager
from functools import partial
from types import SimpleNamespace
from unittest.mock import patch

import pytest
import uvicorn
from cluster import Cluster
from remit_client import Authorizer, Remit
from remit_client._freshness import ReadPoint
from support import id_of, using

from demo import services
from demo.seed import seed
from workspace import authz
from workspace.app import create_app
from workspace.models import Document


@pytest.fixture(scope="module")
def system(tmp_path_factory):
    with ExitStack() as stack:
        cluster = Cluster(stack, tmp_path_factory.mktemp("cluster"))
        cluster.cli("apply", "--file", services.POLICY)
        url = stack.enter_context(services.postgres())
        engine = services.create_tables(url)
        stack.callback(engine.dispose)
        relay = stack.enter_context(services.relay(cluster.binary, cluster.env, url))
        seed(engine)
        key = services.create_key(cluster.binary, cluster.env, "app", "viewer")
        yield SimpleNamespace(cluster=cluster, relay=relay, engine=engine, key=key)


@pytest.fixture(scope="module")
def address(system):
    server = uvicorn.Server(uvicorn.Config(create_app(system.engine, "secret"), log_level="warning"))
    with services.listen(0) as listener, served_by(system, system.cluster.nodes[0]):
        thread = threading.Thread(target=server.run, args=[[listener]])
        thread.start()
        yield f"http://127.0.0.1:{listener.getsockname()[1]}"
        server.should_exit = True
        thread.join()


@contextmanager
def served_by(system, node, timeout=30):
    """Give the application a new client, which like another instance of it has seen no token."""
    client = Remit(node.url, key=system.key, project="", timeout=timeout)
    with client, using(client):
        yield


@contextmanager
def paused(relay):
    construct = Authorizer.__init__

    def impatient(*args, **options):
        construct(*args, **options | {"wait": 0.1})

    relay.send_signal(signal.SIGSTOP)
    os.waitpid(relay.pid, os.WUNTRACED)
    try:
        with patch.object(Authorizer, "__init__", impatient):
            yield
    finally:
        relay.send_signal(signal.SIGCONT)


@contextmanager
def lagging(proxy):
    proxy.flowing.clear()
    try:
        yield
    finally:
        proxy.flowing.set()


def make_private(anna, folder, other, document):
    return [partial(anna.submit, f"{folder}/privacy", private=True)]


def unshare(anna, folder, other, document):
    anna.do(f"{folder}/privacy", private=True)
    dialog = anna.do(f"{folder}/shares", to="ben@example.com", role="viewer")
    return [partial(anna.submit, f"{folder}/unshare", id=anna.row_id(dialog, "Remove Ben Okafor"))]


def unshare_from_folder(anna, folder, other, document):
    anna.do(f"{folder}/privacy", private=True)
    dialog = anna.do(f"{folder}/shortcuts", parent_id=id_of(other))
    return [partial(anna.submit, f"{folder}/shortcuts/remove", id=anna.row_id(dialog, "Remove Other"))]


def move_folder(anna, folder, other, document):
    anna.do(f"{other}/privacy", private=True)
    return [partial(anna.submit, f"{folder}/move", parent_id=id_of(other))]


def move_document(anna, folder, other, document):
    """The move writes nothing to remit, but relies on the change before it."""
    move = partial(anna.submit, f"{document}/move", parent_id=id_of(other))
    return [partial(anna.submit, f"{other}/privacy", private=True), move]


@pytest.mark.parametrize("pause", [False, True], ids=["relay running", "relay paused"])
@pytest.mark.parametrize("prepare", [make_private, unshare, unshare_from_folder, move_folder, move_document])
def test_no_outsider_after_the_acknowledgement(system, anna, visit, workspace, prepare, pause):
    folder, other = (anna.do(f"{workspace}/folders", name=name) for name in ("Folder", "Other"))
    document = anna.do(f"{folder}/documents", title="Takeover")
    steps = prepare(anna, folder, other, document)
    ben, follower = visit("ben"), system.cluster.follower

    def ben_gets():
        return [(page.status_code, "Takeover" in page.text) for page in map(ben.get, (document, workspace))]

    allowed, denied, unavailable = [(200, True)] * 2, [(404, False), (200, False)], [(503, False)] * 2
    with served_by(system, follower):
        assert ben_gets() == allowed

    with lagging(system.cluster.proxy):
        if pause:
            with paused(system.relay):
                assert steps[0]().status_code == 202  # committed, but not acknowledged
                assert steps[-1]().status_code == 503  # nor is a repeat, or a write that relies on it
                assert ben_gets() == unavailable
        assert {step().status_code for step in steps} == {303}

        assert ben_gets() == denied
        with served_by(system, follower, timeout=0.15):
            assert ben_gets() == unavailable
        # The control: the follower really lags, and without the token it still allows.
        with served_by(system, follower), patch.object(Authorizer, "_cover", return_value=ReadPoint()):
            assert ben_gets() == allowed

    with served_by(system, follower):
        assert ben_gets() == denied


def test_an_outsider_does_not_wait_for_the_workspace(system, anna, visit, workspace):
    with paused(system.relay):
        responses = [user.submit(f"{workspace}/folders", name="a") for user in (anna, visit("ben"), visit("hana"))]
    assert [response.status_code for response in responses] == [202, 503, 404]


def test_a_page_about_several_workspaces_is_unavailable_like_the_others(system, anna, visit, workspace):
    settings = f"{workspace}/settings"
    member = anna.row_id(settings, "Suspend Ben Okafor")
    with paused(system.relay):
        assert anna.submit(f"{settings}/members/suspend", id=member).status_code == 202
        page = visit("ben").get("/")
    assert page.status_code == 503
    assert "temporarily unavailable" in page.text


def test_the_history_names_the_user(system, visit, workspace):
    folder = visit("ben").do(f"{workspace}/folders", name="a")
    history = system.cluster.cli("history", "--for=user:2", "--consistent", "--output=json")
    assert f"/ws/{id_of(workspace)}/folder/{id_of(folder)}" in history


def test_the_assistant_cannot_summarize_what_it_cannot_read(system, anna, workspace):
    document = anna.do(anna.do(f"{workspace}/folders", name="a") + "/documents", title="a")
    system.cluster.cli("stop", authz.ASSISTANT, "--permission=doc.read", f"--on=/ws/{id_of(workspace)}")
    anna.do(f"{workspace}/folders", name="b")  # advances the token
    assert anna.submit(f"{document}/assistant/summarize").status_code == 404


def test_a_list_does_not_apply_an_old_filter_to_new_rows(anna, visit, workspace):
    folder = anna.do(f"{workspace}/folders", name="Folder")
    where = Authorizer.where

    def overtaken(access, kind, permission, model):
        condition = where(access, kind, permission, model)
        if model is Document:
            anna.do(f"{folder}/privacy", private=True)
            anna.do(f"{folder}/documents", title="Takeover")
        return condition

    with patch.object(Authorizer, "where", overtaken):
        assert "0 documents" in visit("ben").get(workspace).text
    assert "Takeover" in anna.get(workspace).text
