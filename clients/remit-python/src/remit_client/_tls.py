"""The TLS context for each new connection."""

import os
import re
import ssl
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import TypeAlias

TlsSource: TypeAlias = Callable[[], ssl.SSLContext]

_BEGIN = b"-----BEGIN"


class CaFile:
    """Follows a CA file. While it is missing, empty or truncated, the last good CAs stay in use."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        # One attribute, so that threads need no lock.
        self._loaded: tuple[bytes | None, ssl.SSLContext] = None, ssl.create_default_context(cafile=path)
        self._path = Path(os.fsdecode(path)).absolute()  # the process may change its directory

    def context(self) -> ssl.SSLContext:
        with suppress(OSError):  # which includes ssl.SSLError
            self._reload()
        return self._loaded[1]

    def _reload(self) -> None:
        if not self._path.is_file():  # a pipe can be read only once
            return
        text = self._path.read_bytes()
        if text != self._loaded[0] and not _is_truncated(text):
            context = ssl.create_default_context(cafile=self._path)
            if self._path.read_bytes() == text:  # or else OpenSSL may have read something else
                self._loaded = text, context


def _is_truncated(text: bytes) -> bool:
    last_line = text.rpartition(b"\n")[2]
    if last_line and _BEGIN.startswith(last_line):
        return True
    return not re.search(rb"-----END [^-\n]+-----", text.rpartition(_BEGIN)[2])
