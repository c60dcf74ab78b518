"""When checks fail fast, on a clock that only the steps move."""

import pytest

from remit_client import CreatePermission, Question, Remit, RemitError, UnavailableError
from remit_client._caller import Caller
from remit_client._http import Reply
from world import HANG, REFUSED, YES, World, error

ONE_NODE = "http://127.0.0.1"


def attempts_of_failure(world, **options):
    """Make a check that fails, and return how many requests it has sent."""
    world.sent.clear()
    with pytest.raises(RemitError):
        world.check(**options)
    return len(world.sent)


@pytest.fixture
def outage():
    """Three nodes, whose outage has just been confirmed."""
    world = World(fail_fast_after=5)
    world.script(REFUSED)
    attempts_of_failure(world)
    return world


def test_a_call_stops_retrying_at_the_threshold(outage):
    assert 5 <= outage.now <= 6


def test_checks_then_fail_at_once_with_the_same_error(outage):
    outage.script(YES)
    with pytest.raises(UnavailableError, match=r"connection refused.*NO_ANSWER"):
        outage.check()
    with pytest.raises(UnavailableError, match="NO_ANSWER"):
        outage.core.reject_in_outage()
    assert outage.sent == []


def test_one_probe_a_second_tries_each_node_once(outage):
    for _ in range(3):
        outage.now += 1.1
        outage.core.reject_in_outage()  # asking must not use up the probe
        assert [attempts_of_failure(outage) for _ in range(3)] == [3, 0, 0]


def test_a_probe_that_succeeds_ends_the_outage(outage):
    outage.script(YES)
    outage.now += 1.1
    assert all(outage.check() for _ in range(5))


def start_check(world):
    call = world.core.check(Question("anna", "read", "/a"), None, False, None)
    next(call)
    return call


def test_a_probe_in_flight_excludes_others_until_it_is_cancelled(outage):
    outage.now += 1.1
    probe = start_check(outage)
    outage.now += 3
    assert attempts_of_failure(outage) == 0
    probe.close()
    assert attempts_of_failure(outage) == 3


def test_a_burst_after_a_quiet_minute_is_not_rejected(outage):
    outage.now += 60
    burst = [start_check(outage) for _ in range(10)]
    assert all(call.gi_frame for call in burst)


def test_writes_do_not_fail_fast(outage):
    outage.script(REFUSED)
    began = outage.now
    with pytest.raises(UnavailableError):
        outage.run(outage.core.apply([CreatePermission("read")], {}))
    assert outage.now - began >= 9


def test_a_single_worker_confirms_the_outage_of_a_hung_node():
    world = World(ONE_NODE, fail_fast_after=5)
    world.script(HANG)
    attempts_of_failure(world)
    attempts_of_failure(world)
    assert world.now < 11
    assert attempts_of_failure(world) == 0


def test_failures_far_apart_are_no_outage():
    world = World(ONE_NODE, fail_fast_after=5)
    world.script(REFUSED)
    for _ in range(3):
        assert attempts_of_failure(world, timeout=2) > 1
        world.now += 6


@pytest.mark.parametrize(
    ("reply", "timeout"),
    [
        (error(8, "RATE_LIMIT_EXCEEDED", retry_after="1"), 10),
        (error(8, "NODE_BUSY"), 10),
        (Reply(429, b"<html>"), 10),
        (HANG, 0.5),
    ],
)
def test_what_is_no_outage(reply, timeout):
    world = World(ONE_NODE, fail_fast_after=5)
    world.script(reply)
    while world.now < 20:
        assert attempts_of_failure(world, timeout=timeout) > 0
    world.script(YES)
    assert world.check()


def test_one_healthy_node_is_enough():
    world = World(fail_fast_after=5)
    world.answer = lambda sent: YES if sent.host == "127.0.0.2" else REFUSED
    for _ in range(30):
        assert world.check()
        world.now += 1


def test_by_default_only_an_authorization_fails_fast(world):
    world.script(REFUSED)
    attempts_of_failure(world)
    assert world.now == pytest.approx(10)
    with Caller(fails_fast=True).calling():
        assert attempts_of_failure(world) == 3  # the probe
        assert attempts_of_failure(world) == 0
    assert attempts_of_failure(world) > 3


@pytest.mark.parametrize("threshold", [0, -1, True, "5", float("inf"), float("nan")])
def test_invalid_thresholds(threshold):
    with pytest.raises(ValueError, match="invalid fail_fast_after"):
        Remit(fail_fast_after=threshold)
