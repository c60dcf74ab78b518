"""Revision tokens, and how fresh a question asks its answer to be."""

import base64
import re
import struct
import threading
import zlib
from dataclasses import dataclass
from functools import cached_property, lru_cache
from typing import NamedTuple
from urllib.parse import quote

from ._process import PerProcess
from ._questions import Json

_VERSION = 1
_CONTENT = struct.Struct(">B16s16sQ")
_LENGTH = 60
_TEXT = re.compile("[A-Za-z0-9_-]+")


@dataclass(frozen=True)
class Token:
    cluster: bytes
    epoch: bytes
    revision: int

    def __str__(self) -> str:
        return self._text

    @cached_property
    def _text(self) -> str:
        content = _CONTENT.pack(_VERSION, self.cluster, self.epoch, self.revision)
        return base64.urlsafe_b64encode(content + zlib.crc32(content).to_bytes(4, "big")).decode()

    def includes(self, other: "Token") -> bool:
        """Say whether this one is known to be at least as new as another."""
        return (self.cluster, self.epoch) == (other.cluster, other.epoch) and self.revision >= other.revision


def parse_token(text: str) -> Token | None:
    return _decode(text) if len(text) == _LENGTH else None


@lru_cache(maxsize=64)
def _decode(text: str) -> Token | None:
    if not _TEXT.fullmatch(text):
        return None
    token = Token(*_CONTENT.unpack_from(base64.urlsafe_b64decode(text))[1:])
    return token if str(token) == text else None  # which compares the version and the checksum


class Freshness(NamedTuple):
    """What a question is sent with: nothing, a token, or the wish for a fully consistent answer."""

    token: Token | str | None = None  # a text is one that cannot be read, for the node to judge
    of_caller: bool = False
    consistent: bool = False
    mapping: str = ""
    """The mappings whose freshness query the caller has run, which exempts the call from their lag bounds."""

    def fields(self) -> Json:
        if self.consistent:
            return {"consistency": "FULLY_CONSISTENT"}
        return {"token": str(self.token)} if self.token else {}

    def headers(self) -> tuple[tuple[str, str], ...]:
        if self.consistent:
            return (("Remit-Consistency", "fully_consistent"),)
        return (("Remit-Token", quote(str(self.token))),) if self.token else ()

    def mapping_headers(self) -> tuple[tuple[str, str], ...]:
        return (("Remit-Fresh-Mapping", self.mapping),) if self.mapping else ()

    def is_outdated(self, reason: str) -> bool:
        """Say whether an error means that the token's data was replaced, as by a restore."""
        is_own_refused = reason == "INVALID_REVISION_TOKEN" and not self.of_caller
        return bool(self.token) and (is_own_refused or reason == "REVISION_TOKEN_EXPIRED")

    def is_met_by(self, token: Token) -> bool:
        if self.consistent or isinstance(self.token, str):
            return False
        return self.token is None or token.includes(self.token)


FULLY_CONSISTENT = Freshness(consistent=True)


class OwnToken:
    """The newest token of a client's writes and fully consistent questions. A forked process inherits it."""

    def __init__(self) -> None:
        self.value: Token | None = None
        self._lock = PerProcess(threading.Lock)

    def keep(self, token: Token, *, refused: Token | str | None = None) -> None:
        """Keep a token if it is newer, or if a node has refused the one that the client has."""
        with self._lock.get():
            if self.value is None or self.value == refused or not self.value.includes(token):
                self.value = token

    def freshness(self, given: str | None, consistent: bool) -> Freshness:
        own = self.value
        if consistent:
            return FULLY_CONSISTENT
        if not given:
            return Freshness(own)
        token = parse_token(given)
        if token is None or own is None or token.cluster != own.cluster:
            return Freshness(token or given, of_caller=True)
        if token.epoch != own.epoch:
            return FULLY_CONSISTENT  # nobody but the cluster knows which epoch is the later one
        return Freshness(own) if own.includes(token) else Freshness(token, of_caller=True)
