"""Shadow mode, in which no failure of remit may affect the application."""

import logging
import time
from collections.abc import Iterator
from contextlib import contextmanager

from ._errors import InvalidArgumentError, RemitError

SHADOW_TIMEOUT = 0.5
PAUSE = 5.0  # after a failure of the cluster, so that an outage does not slow down every request

logger = logging.getLogger("remit_client")


class Shadow:
    def __init__(self) -> None:
        self._resumes = time.monotonic()

    @property
    def is_paused(self) -> bool:
        return time.monotonic() < self._resumes

    @contextmanager
    def logging_errors(self) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            logger.warning("a check in shadow mode failed: %s", error)
            if isinstance(error, RemitError) and not isinstance(error, InvalidArgumentError):
                self._resumes = time.monotonic() + PAUSE
