"""`remit mismatches` counts the comparisons that an authorizer makes from memory."""

import asyncio
import json
import subprocess
import sys
import time

import pytest

from remit_client import NO_MAPPING, AsyncAuthorizer, AsyncRemit, Authorizer, Remit

PAGE = ["/d/1", "/d/2", "/d/3"]


@pytest.fixture
def settings(project, monkeypatch):
    for module in ("_client", "_async_client", "_authorizer", "_async_authorizer"):  # for a busy machine
        monkeypatch.setattr(f"remit_client.{module}.SHADOW_TIMEOUT", 60)
    monkeypatch.setattr("remit_client._core.REPORT_TIMEOUT", 60)
    project.client.grant("anna", "/d", roles=["reader"])
    return {"url": project.url, "key": project.key, "project": project.project, "shadow": True}


def counts(project):
    """Return how many checks were compared, and how many of them differed."""
    command = [project.binary, "mismatches", "--output=json"]
    report = json.loads(subprocess.run(command, env=project.env, capture_output=True).stdout or "{}")
    return int(report.get("compared", 0)), int(report.get("differed", 0))


def compare(remit, *expected):
    authorizer = Authorizer(remit, NO_MAPPING, "anna")
    authorizer.prefetch_paths(["read"], PAGE)
    for path, decision in zip(PAGE, expected, strict=True):
        assert authorizer.check_path("read", path, expected=decision) == decision


def test_closing_reports_them(project, settings):
    with Remit(**settings) as remit:
        compare(remit, True, True, False)
    assert counts(project) == (3, 1)


def test_an_open_client_reports_them(project, settings):
    with Remit(**settings) as remit:
        compare(remit, True, True, True)
        deadline = time.monotonic() + 60
        while counts(project) != (3, 0):
            assert time.monotonic() < deadline
            time.sleep(0.05)
    assert counts(project) == (3, 0)


@pytest.mark.parametrize("closes", [True, False])
def test_asyncio(project, settings, closes):
    async def main():
        remit = AsyncRemit(**settings)
        authorizer = AsyncAuthorizer(remit, NO_MAPPING, "anna")
        await authorizer.prefetch_paths(["read"], PAGE)
        for path in PAGE:
            await authorizer.check_path("read", path, expected=True)
        if closes:
            await remit.aclose()

    asyncio.run(main())
    assert counts(project) == (3, 0)


def test_a_process_reports_them_when_it_ends(project, settings):
    script = """if True:
        from remit_client import NO_MAPPING, Authorizer, Remit, _authorizer, _core
        _authorizer.SHADOW_TIMEOUT = _core.REPORT_TIMEOUT = 60
        authorizer = Authorizer(Remit(shadow=True), NO_MAPPING, "anna")
        authorizer.prefetch_paths(["read"], ["/d/1"])
        authorizer.check_path("read", "/d/1", expected=True)
    """
    subprocess.run([sys.executable, "-c", script], env=project.env, check=True, timeout=300)
    assert counts(project) == (1, 0)
