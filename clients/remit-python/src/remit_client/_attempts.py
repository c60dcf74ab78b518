"""Attempts: one request goes to node after node, until one answers or the time is over."""

import json
import math
import random
import time
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import dataclass
from datetime import timezone
from email.utils import parsedate_to_datetime
from functools import lru_cache, partial

import httpx

from ._answers import MAX_ANSWER_BYTES, decode, error_in, unexpected
from ._errors import DeadlineExceededError, RemitError, UnauthenticatedError, UnavailableError
from ._http import Origin, Reply, Request
from ._nodes import Node, Nodes
from ._outage import DEFAULT_THRESHOLD, Outage, caller_fails_fast
from ._process import PerProcess
from ._questions import Json
from ._settings import Settings
from ._steps import NoReply, Outcome, Send, Sleep, Steps, Wait

ATTEMPT_SECONDS = 0.8
FIRST_PAUSE = 0.05
LONGEST_PAUSE = 1.0
TIMER_SLACK = 0.02  # a timer can fire slightly before the deadline


@dataclass(slots=True)
class Call:
    path: str
    fields: Json
    method: str = "POST"
    request_id: str | None = None  # of a write
    extra_seconds: float = 0.0  # for each attempt
    headers: tuple[tuple[str, str], ...] = ()
    in_project: bool = True
    is_poll: bool = False  # a node holds it, so it must not take a slot from other requests
    is_check: bool = False  # or a list filter: only these show an outage, and fail fast in one
    is_retried: bool = True
    encoded: str = ""  # further members of the body, as JSON


@dataclass(slots=True)
class Answer:
    message: Json
    sent_at: float  # when the attempt began that got it


def is_worth_retry(error: RemitError) -> bool:
    if isinstance(error, DeadlineExceededError):
        return error.reason != "NOT_EVERYWHERE"
    return isinstance(error, UnavailableError) or error.reason in ("NODE_BUSY", "RATE_LIMIT_EXCEEDED")


class Attempts:
    def __init__(self, settings: Settings, clock: Callable[[], float], *, look_up: bool) -> None:
        self._settings = settings
        self._clock = clock
        self._nodes = PerProcess(lambda: Nodes(settings.urls, clock, look_up=look_up))
        self._outage = PerProcess(lambda: Outage(settings.fail_fast_after or DEFAULT_THRESHOLD, clock))

    def reject_in_outage(self) -> None:
        """Raise the error with which a check would fail at once."""
        outage = self._outage.get()
        if self._fails_fast() and outage.would_reject():
            raise outage.error()

    def make(self, call: Call, deadline: float) -> Steps[Answer]:
        if not self._settings.key:  # only now, so that tests and build steps can import a module that has a client
            raise UnauthenticatedError("API_KEY_MISSING", "missing API key: set REMIT_KEY, or pass key=")
        if not call.is_check or not self._fails_fast():
            return (yield from self._retry(call, deadline, lambda _: False))
        outage = self._outage.get()
        with outage.admit() as is_probe:
            # A probe tries each address once. Any other call stops as soon as the outage is confirmed.
            return (
                yield from self._retry(
                    call, deadline, lambda all_asked: outage.is_confirmed and (all_asked or not is_probe)
                )
            )

    def _fails_fast(self) -> bool:
        return self._settings.fail_fast_after is not None or caller_fails_fast.get()

    def _retry(self, call: Call, deadline: float, gives_up: Callable[[bool], bool]) -> Steps[Answer]:
        nodes, failures = self._nodes.get(), _Failures(call, self._settings.key)
        outage = self._outage.get()
        asked: set[Node] = set()
        not_before: dict[Node, float] = {}  # by Retry-After
        seconds, pause = ATTEMPT_SECONDS + call.extra_seconds, FIRST_PAUSE
        while (now := self._clock()) < deadline:
            node = nodes.pick(asked)
            if gives_up(node is None):
                raise outage.error()
            if node is None:
                resume = max(min(not_before.get(other, now) for other in asked), now)
                if resume >= deadline:
                    break
                yield Sleep(min(resume - now + pause * random.uniform(0.5, 1), deadline - now))
                asked = {other for other, until in not_before.items() if until > self._clock()}
                seconds, pause = 2 * seconds, min(2 * pause, LONGEST_PAUSE)
                continue
            asked.add(node)

            outcome: Outcome
            full_timeout = seconds if node.address else ATTEMPT_SECONDS
            limit = min(full_timeout, deadline - now)
            in_flight = outage.attempt() if call.is_check else nullcontext()
            if node.address:
                queue_seconds = None if call.is_poll else deadline - now
                should_move = partial(nodes.has_better, node, asked)
                as_load = nullcontext() if call.is_poll else node.load.attempt()
                with in_flight, as_load:
                    outcome = yield Send(self._request(call, node), limit, queue_seconds, should_move)
            else:
                with in_flight:
                    yield Wait(nodes.look_up(node), limit)
                if not (problem := nodes.lookup_problem(node)):
                    continue
                outcome = NoReply(problem, maybe_sent=False)

            result = _read(outcome)
            if not call.is_poll:
                node.load.has_succeeded = isinstance(result, dict)
            if call.is_check:
                is_cut_short = limit < full_timeout and self._clock() >= deadline - TIMER_SLACK
                self._observe(call, node, result, is_cut_short)
            if isinstance(result, dict):
                nodes.answered(node)
                if call.is_check:  # the time of other calls depends on the leader, or on how much they read
                    nodes.add_sample(node, now)
                return Answer(result, now)
            if isinstance(result, RemitError) and not is_worth_retry(result):
                nodes.answered(node)
                raise result
            failures.add(node, result)
            if not call.is_retried:
                break
            if isinstance(result, RemitError) and result.reason == "RATE_LIMIT_EXCEEDED":
                nodes.answered(node)
                if self._clock() + (wait := _retry_after(result)) >= deadline:
                    break
                yield Sleep(wait)
            elif isinstance(result, NoReply) and result.is_of_queue:
                continue
            else:
                nodes.failed(node)
                if isinstance(result, NoReply) and result.retry_after is not None:
                    not_before[node] = self._clock() + result.retry_after
        raise failures.error()

    def _observe(self, call: Call, node: Node, result: Json | RemitError | NoReply, is_cut_short: bool) -> None:
        """Record what an attempt says about an outage."""
        if not isinstance(result, NoReply | UnavailableError):
            self._outage.get().answered(node)
            return
        if isinstance(result, NoReply) and (is_cut_short or result.is_of_queue or result.is_throttled):
            return
        failure = _Failures(call, self._settings.key)
        failure.add(node, result)
        self._outage.get().failed(node, self._nodes.get().all(), failure.error())

    def _request(self, call: Call, node: Node) -> Request:
        origin, host, url = _target_of(node, call.path)
        headers = {
            "Host": host,
            "Authorization": f"Bearer {self._settings.key}",
            "Accept-Encoding": "identity",  # the size of a packed answer says nothing
            "User-Agent": "remit-python",
            "Remit-Bounded-Staleness": "true",
        }
        headers.update(call.headers)
        if call.request_id:
            headers["Remit-Request-Id"] = call.request_id
        project = call.in_project and self._settings.project
        fields = {"project_name": project, **call.fields} if project else call.fields
        if call.method in ("GET", "DELETE"):
            return Request(origin, call.method, url.copy_merge_params(fields) if fields else url, headers)
        content = _body(fields, call.encoded).encode()
        headers["Content-Type"], headers["Content-Length"] = "application/json", str(len(content))
        return Request(origin, call.method, url, headers, content)


@lru_cache(maxsize=256)  # httpx takes long to make a URL
def _target_of(node: Node, path: str) -> tuple[Origin, str, httpx.URL]:
    """Return where to connect, the Host header, and the URL."""
    url = node.url.copy_with(host=node.address, path=node.url.path.rstrip("/") + path)
    is_tls = url.scheme == "https"
    port = (443 if is_tls else 80) if url.port is None else url.port
    return Origin(url.raw_host.decode(), port, node.url.raw_host.decode(), is_tls), node.url.netloc.decode(), url


encode: Callable[[object], str] = json.JSONEncoder(separators=(",", ":")).encode


def _body(fields: Json, encoded: str) -> str:
    if not encoded:
        return encode(fields)
    separator = "," if fields else ""
    return f"{encode(fields).removesuffix('}')}{separator}{encoded}}}"


def _read(outcome: Outcome) -> Json | RemitError | NoReply:
    if isinstance(outcome, NoReply):
        return outcome
    assert isinstance(outcome, Reply)
    if len(outcome.content) > MAX_ANSWER_BYTES:
        return unexpected(f"it exceeds {MAX_ANSWER_BYTES} bytes")
    message = decode(outcome.content)
    if outcome.status == 200:
        return message if isinstance(message, dict) else unexpected("it is not a JSON object")
    if error := error_in(message):
        return error
    if outcome.status in (408, 429) or outcome.status >= 500:
        cause = f"a proxy responded with HTTP status {outcome.status}"
        is_throttled = outcome.status == 429
        if outcome.status in (429, 503) and (seconds := _seconds_in(outcome.retry_after)) is not None:
            return NoReply(
                f"{cause}, and asked to retry after {seconds:.0f} s", retry_after=seconds, is_throttled=is_throttled
            )
        return NoReply(cause, is_throttled=is_throttled)
    return unexpected(f"HTTP status {outcome.status} without an error reason")


def _seconds_in(header: str) -> float | None:
    """Read a Retry-After header, which has seconds or an HTTP date."""
    header = header.strip()
    if header.isascii() and header.isdigit():
        return float(header)
    try:
        date = parsedate_to_datetime(header)
        # The asctime form has no zone, and HTTP dates are in GMT.
        return max(date.replace(tzinfo=date.tzinfo or timezone.utc).timestamp() - time.time(), 0)
    except (ValueError, OverflowError):
        return None


def _retry_after(error: RemitError) -> float:
    try:
        seconds = float(error.metadata.get("retry_after", ""))
    except ValueError:
        return LONGEST_PAUSE
    return max(seconds, FIRST_PAUSE) if math.isfinite(seconds) else LONGEST_PAUSE


class _Failures:
    """What the attempts of a call came to, for the error with which it gives up."""

    def __init__(self, call: Call, key: str) -> None:
        self._request_id = call.request_id
        self._key = key
        self._of_node: RemitError | None = None
        self._cause = "the deadline passed before the first attempt"
        self._maybe_applied = False

    def add(self, node: Node, failure: RemitError | NoReply) -> None:
        if isinstance(failure, RemitError):
            self._of_node, self._cause = failure, failure.message
            self._maybe_applied |= failure.reason == "OUTCOME_UNKNOWN" or isinstance(failure, DeadlineExceededError)
        else:
            # An error of the protocol can quote what came back, and that can be the request.
            self._cause = f"{node.url}: {failure.cause}".replace(self._key, "[the key]")
            self._maybe_applied |= failure.maybe_sent

    def error(self) -> RemitError:
        if self._request_id and self._maybe_applied:
            message = f"the write may have been applied ({self._cause}): retry it with request_id={self._request_id!r}"
            return UnavailableError("OUTCOME_UNKNOWN", message, {"request_id": self._request_id})
        return self._of_node or UnavailableError("NO_ANSWER", f"no remit node responded in time: {self._cause}")
