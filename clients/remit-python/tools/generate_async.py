"""Generates `AsyncRemit` from `Remit`, as unasync does in the other direction. With --check, it only compares.

Both clients only pass their arguments to the core. They need a definition of each method all the same, because no
annotation can derive an overloaded coroutine from a function, and editors show only what they can read in the source.
"""

import re
import subprocess
import sys
from pathlib import Path

PACKAGE = Path(__file__).resolve().parent.parent / "src" / "remit_client"
SOURCE, TARGET = PACKAGE / "_client.py", PACKAGE / "_async_client.py"

# Each pattern must match, so that a change to the source cannot silently disable one.
REPLACEMENTS = {
    r"\b(Remit|Watch|TenantWatch|PageQuery)\b": r"Async\1",
    r"\bSyncRunner\b": "AsyncRunner",
    r"\b_sync_runner\b": "_async_runner",
    r"\bBaseTransport\b": "AsyncBaseTransport",
    r"\b(def |self\.)close\(": r"\1aclose(",
    r"\b__(enter|exit)__\b": r"__a\1__",
    r"    def (?!__init__\(|token\(|watch\w*\()": "    async def ",
    r"\bself\.(_run\(|_runner\.get\(|apply\(|aclose\()": r"await \g<0>",
    r"from collections\.abc import ": r"\g<0>Coroutine, ",
    r"P\], T\]:": "P], Coroutine[Any, Any, T]]:",
    # Arguments are documented only in Remit.
    r'(?s)\n\n[^"]*Args:.*?"""': '"""',
    r'The synchronous client\.[^"]*': "The asyncio client.",
    r'A client for remit\.[^"]*': (
        "An asyncio client for remit. It has the same settings and methods as `Remit`, where they are documented."
    ),
    r'Iterate over the events[^"]*': (
        "Iterate with `async for` over the events after a revision token. To stop, cancel the task."
    ),
}

HEADER = "# Code generated from _client.py by `make generate`. DO NOT EDIT.\n"


def generate(code: str) -> str:
    for pattern, replacement in REPLACEMENTS.items():
        code, count = re.subn(pattern, replacement, code)
        if not count:
            sys.exit(f"nothing in {SOURCE.name} matches {pattern!r}: update {__file__}")
    return ruff(ruff(HEADER + code, "check", "--select=I", "--fix"), "format")


def ruff(code: str, *arguments: str) -> str:
    command = [sys.executable, "-m", "ruff", *arguments, "--quiet", f"--stdin-filename={TARGET}"]
    return subprocess.check_output(command, input=code, encoding="utf-8")


if __name__ == "__main__":
    generated = generate(SOURCE.read_text("utf-8"))
    if "--check" not in sys.argv:
        TARGET.write_text(generated, "utf-8")
    elif TARGET.read_text("utf-8") != generated:
        sys.exit(f"{TARGET.name} is out of date: edit {SOURCE.name} instead of it, and run make generate")
