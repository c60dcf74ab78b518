import socket
from collections import Counter
from itertools import pairwise

import pytest

from remit_client import CreatePermission, Question, RemitError, ResourceExhaustedError, UnavailableError
from remit_client._http import Reply
from remit_client._steps import NoReply
from world import HANG, KEY, REFUSED, YES, World, error, ok

CHANGE = [CreatePermission("read")]


def test_nodes_take_turns(world):
    world.script(YES)
    for _ in range(6):
        world.check()
    assert sorted(Counter(sent.host for sent in world.sent).values()) == [2, 2, 2]
    assert world.sent[0].headers["remit-bounded-staleness"] == "true"


def test_a_node_that_hangs_costs_one_attempt_and_rests(world):
    world.answer = lambda sent: HANG if sent.host == "127.0.0.2" else YES
    assert all(world.check() for _ in range(10))
    assert world.now == pytest.approx(0.8)

    world.now += 10
    calls = [world.core.check(Question("anna", "read", "/a"), None, False, None) for _ in range(10)]
    under_way = [next(call).request.url.host for call in calls]
    assert under_way.count("127.0.0.2") == 1


def test_rounds_ask_each_node_once_and_double_the_time(world):
    world.script(HANG)
    with pytest.raises(UnavailableError, match="NO_ANSWER"):
        world.check()
    assert len({sent.host for sent in world.sent[:3]}) == len({sent.host for sent in world.sent[3:6]}) == 3
    assert [sent.seconds for sent in world.sent[:6]] == [0.8] * 3 + [1.6] * 3
    assert world.now == pytest.approx(10)


def test_pauses_grow_to_a_second():
    world = World("http://127.0.0.1")
    world.script(REFUSED)
    with pytest.raises(UnavailableError, match="connection refused"):
        world.check()
    pauses = [b.at - a.at for a, b in pairwise(world.sent)]
    assert 0.025 <= pauses[0] <= 0.05
    assert 0.5 <= max(pauses) <= 1


@pytest.mark.parametrize(
    "reply",
    [
        *(Reply(status, b"<html>") for status in (408, 429, 502)),
        error(14, "STATE_TOO_OLD"),
        error(8, "NODE_BUSY"),
        error(4, "DEADLINE_EXCEEDED"),
    ],
)
def test_what_leads_to_the_next_node(world, reply):
    world.script(reply, YES)
    assert world.check()
    assert world.sent[0].host != world.sent[1].host
    assert world.now == 0


@pytest.mark.parametrize(
    ("reply", "reason"),
    [
        (error(4, "NOT_EVERYWHERE"), "NOT_EVERYWHERE"),
        (error(8, "QUOTA_EXCEEDED"), "QUOTA_EXCEEDED"),
        (error(16, "API_KEY_INVALID"), "API_KEY_INVALID"),
        (Reply(302, YES.content), "UNEXPECTED_ANSWER"),
        (Reply(200, KEY.encode()), "UNEXPECTED_ANSWER"),
        (Reply(200, b"[" * 100_000), "UNEXPECTED_ANSWER"),
        (Reply(200, b'{"passed": true}'), "UNEXPECTED_ANSWER"),
        (ok(passed="false"), "UNEXPECTED_ANSWER"),
        (ok(), "UNEXPECTED_ANSWER"),
    ],
)
def test_what_ends_a_call(world, reply, reason):
    world.script(reply, YES)
    with pytest.raises(RemitError) as raised:
        world.check()
    assert raised.value.reason == reason
    assert KEY not in str(raised.value)


def test_the_last_error_of_a_node_is_returned(world):
    world.script(error(14, "QUORUM_LOST"), HANG)
    with pytest.raises(UnavailableError, match="QUORUM_LOST"):
        world.check()


def test_a_rate_limit_is_waited_for_only_within_the_deadline(world):
    world.script(error(8, "RATE_LIMIT_EXCEEDED", retry_after="2"), YES)
    assert world.check()
    assert world.now == 2
    world.script(error(8, "RATE_LIMIT_EXCEEDED", retry_after="2"), YES)
    with pytest.raises(ResourceExhaustedError):
        world.check(timeout=1.5)
    assert world.now == 2


def test_attempts_of_a_write_are_the_same(world):
    world.script(HANG, error(14, "NOT_APPLIED"), ok())
    world.run(world.core.apply(CHANGE * 1000, {"reason": "why"}))
    first, *others = world.sent
    assert first.seconds == pytest.approx(1)
    assert first.fields["reason"] == "why"
    assert [(s.headers["remit-request-id"], s.fields) for s in others] == [
        (first.headers["remit-request-id"], first.fields)
    ] * 2


@pytest.mark.parametrize(
    ("replies", "reason"),
    [
        ([REFUSED], "NO_ANSWER"),
        ([error(14, "NOT_APPLIED"), REFUSED], "NOT_APPLIED"),
        ([HANG, REFUSED], "OUTCOME_UNKNOWN"),
        ([HANG, error(14, "NOT_APPLIED")], "OUTCOME_UNKNOWN"),
        ([error(14, "OUTCOME_UNKNOWN"), error(14, "NOT_APPLIED")], "OUTCOME_UNKNOWN"),
        ([Reply(504, b""), error(8, "RATE_LIMIT_EXCEEDED", retry_after="60")], "OUTCOME_UNKNOWN"),
    ],
)
def test_a_write_says_whether_it_may_have_happened(world, replies, reason):
    world.script(*replies)
    with pytest.raises(UnavailableError) as raised:
        world.run(world.core.apply(CHANGE, {}))
    assert raised.value.reason == reason
    if reason == "OUTCOME_UNKNOWN":
        assert raised.value.metadata["request_id"] == world.sent[0].headers["remit-request-id"]


def test_everywhere_has_more_time(world):
    world.script(HANG)
    with pytest.raises(UnavailableError):
        world.run(world.core.apply(CHANGE, {"everywhere": True}))
    assert world.sent[0].seconds == pytest.approx(11.8, abs=0.01)
    assert world.now == pytest.approx(30)


def test_the_key_is_in_no_error(world):
    world.script(NoReply(f"illegal header line: Bearer {KEY}"))
    with pytest.raises(UnavailableError, match="illegal header line") as raised:
        world.check()
    assert KEY not in repr(raised.value)


@pytest.fixture
def addresses(monkeypatch):
    """What each name stands for. Without any, lookups fail."""
    known = ["127.0.0.1"]

    def getaddrinfo(*_, **__):
        if not known:
            raise socket.gaierror("no such name")
        return [(0, 0, 0, "", (address, 0)) for address in known]

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    return known


def finish_lookups(world):
    for name in world.core._attempts._nodes.get()._names.values():
        if lookup := name.lookup:
            lookup.result(60)


def test_a_name_is_looked_up_again_and_keeps_its_addresses_if_that_fails(addresses):
    world = World("http://remit.test:7600")
    world.script(YES)

    def host_after(seconds):
        world.now += seconds
        world.check()
        finish_lookups(world)
        world.check()
        return world.sent[-1].host

    assert host_after(0) == "127.0.0.1"
    assert world.sent[0].headers["host"] == "remit.test:7600"
    addresses[:] = ["::1"]
    assert host_after(29) == "127.0.0.1"
    assert host_after(1) == "::1"
    addresses.clear()
    assert host_after(30) == "::1"


def test_a_name_is_looked_up_again_when_all_its_addresses_have_failed(addresses):
    world = World("http://remit.test")

    def answer(sent):
        finish_lookups(world)
        addresses[:] = ["127.0.0.2"]
        return YES if sent.host == "127.0.0.2" else REFUSED

    world.answer = answer
    assert world.check()


def test_a_name_without_addresses(addresses):
    addresses.clear()
    alone, beside = World("http://remit.test"), World("http://remit.test,http://127.0.0.1")
    with pytest.raises(UnavailableError, match="no such name"):
        alone.check()
    beside.script(YES)
    assert all(beside.check() for _ in range(3))


@pytest.mark.parametrize("status", [429, 503])
@pytest.mark.parametrize(
    ("header", "seconds"),
    [
        ("3", 3),
        ("Thu, 01 Jan 1970 00:00:04 GMT", 3),
        ("Thursday, 01-Jan-70 00:00:04 GMT", 3),
        ("Thu Jan  1 00:00:04 1970", 3),
        ("Thu, 01 Jan 1970 00:00:00 GMT", 0),
        *((malformed, 0) for malformed in ("", "-1", "nan", "soon", "\xb2")),
    ],
)
def test_the_retry_after_of_a_proxy(status: int, header: str, seconds: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("time.time", lambda: 1.0)
    world = World("http://127.0.0.1")
    world.script(Reply(status, b"", header), YES)
    assert world.check()
    assert seconds < world.sent[1].at <= seconds + 0.05


@pytest.mark.parametrize("header", ["10", "9" * 400])
def test_a_retry_after_beyond_the_deadline_fails_at_once(world: World, header: str) -> None:
    world.script(Reply(429, b"", header))
    with pytest.raises(UnavailableError, match="asked to retry after"):
        world.check()
    assert (len(world.sent), world.now) == (3, 0)


def test_a_retry_after_holds_back_only_its_own_address(world: World) -> None:
    world.answer = lambda sent: Reply(503, b"", "60") if sent.host == "127.0.0.2" else YES if sent.at > 2 else REFUSED
    assert world.check()
    assert [sent.host for sent in world.sent].count("127.0.0.2") == 1
