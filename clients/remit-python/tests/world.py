"""Runs the core against scripted nodes, with a clock that moves only when a step takes time."""

import json
from dataclasses import dataclass

from remit_client import Question
from remit_client._core import Core
from remit_client._http import Reply
from remit_client._settings import read_settings
from remit_client._steps import Follow, NoReply, Send, Sleep, Wait
from remit_client._tokens import Token

KEY = "remit_secret"
HANG = object()
REFUSED = NoReply("connection refused", maybe_sent=False)


def token(revision, epoch=b"e", cluster=b"c"):
    return str(Token(cluster * 16, epoch * 16, revision))


def ok(**fields):
    return Reply(200, json.dumps({"token": token(1), **fields}).encode())


def error(code, reason, message="it failed", **metadata):
    fields = {"code": code, "reason": reason, "message": message, "metadata": metadata}
    return Reply(400, json.dumps({"error": fields}).encode())


YES, NO = ok(passed=True), ok(passed=False)


@dataclass
class Sent:
    at: float
    seconds: float
    host: str
    headers: dict
    fields: dict


class World:
    def __init__(self, urls="http://127.0.0.1,http://127.0.0.2,http://127.0.0.3", cache=None, fail_fast_after=None):
        self.now = 0.0
        self.sent = []
        self.follower = None
        self.answer = None  # a function of what was sent
        settings = read_settings(urls, KEY, "", None, True, 10, fail_fast_after)
        self.core = Core(settings, cache, look_up=True, clock=lambda: self.now)

    def script(self, *replies):
        """Answer with these in turn, and with the last one from then on."""
        left = list(replies)
        self.sent.clear()
        self.answer = lambda _: left.pop(0) if len(left) > 1 else left[0]

    def check(self, resource="/a", token=None, consistent=False, timeout=None, fresh_mapping=None):
        return self.run(self.core.check(Question("anna", "read", resource), token, consistent, timeout, fresh_mapping))

    def run(self, steps):
        outcome = None
        while True:
            try:
                step = steps.send(outcome)
            except StopIteration as end:
                return end.value
            outcome = self.take(step)

    def take(self, step):
        match step:
            case Sleep(seconds):
                self.now += seconds
            case Wait(lookup):
                lookup.result(60)
            case Follow(follower):
                self.follower = follower
            case Send(request, seconds):
                request = request.as_httpx(seconds)
                fields = json.loads(request.content) if request.content else dict(request.url.params)
                self.sent.append(Sent(self.now, seconds, request.url.host, dict(request.headers), fields))
                reply = self.answer(self.sent[-1])
                if reply is not HANG:
                    return reply
                self.now += seconds
                return NoReply("timed out")
        return None
