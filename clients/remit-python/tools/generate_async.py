"""Generates the asyncio classes, as unasync does in the other direction. With --check, it only compares.

Both clients only pass their arguments to the core. They need a definition of each method all the same, because no
annotation can derive an overloaded coroutine from a function, and editors show only what they can read in the source.
"""

import re
import subprocess
import sys
from pathlib import Path

PACKAGE = Path(__file__).resolve().parent.parent / "src" / "remit_client"

# Each pattern must match, so that a change to the source cannot silently disable one.
CLIENT = {
    r"\b(Remit|Watch|TenantWatch|PageQuery)\b": r"Async\1",
    r"\bSyncRunner\b": "AsyncRunner",
    r"\b_sync_runner\b": "_async_runner",
    r"\bBaseTransport\b": "AsyncBaseTransport",
    r"\b(def |self\.)close\(": r"\1aclose(",
    r"\b__(enter|exit)__\b": r"__a\1__",
    r"    def (?!__init__\(|token\(|watch\w*\(|_count_agreements\()": "    async def ",
    r"\bself\.(_run\(|_runner\.get\(\)\.(?!defer)|_compare\(|check_many\(|apply\(|aclose\()": r"await \g<0>",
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

AUTHORIZER = {
    r"\b(Remit|Authorizer|PageQuery)\b": r"Async\1",
    r"from \._client": "from ._async_client",
    r"\bthreading\b": "asyncio",
    r"time\.sleep": "await asyncio.sleep",
    r"with self\._lock": r"async \g<0>",
    r"\bread_(committed|own_rows)\b": r"async_\g<0>",
    r"    def (?!__init__\(|staleness\(|_values_for\(|_questions?\(|_review_response\()": "    async def ",
    r"\basync_read_\w+\(": r"await \g<0>",
    r"\bself\.(_?check|check_path|_explain|_explanation|list_filter|_follow_rows|_vet_for_fixture)\(": r"await \g<0>",
    r"\bself\.(_send|_decide|_ask|_ask_at|_cover|_wait|_begin_list|_client\.[a-z]\w+)\(": r"await \g<0>",
    r'The synchronous authorizer\.[^"]*': "The asyncio authorizer.",
    r'Makes the checks of one request[^"]*': "Like `Authorizer`, for `AsyncRemit` and an asyncio connection.",
}


def generate(source: Path, target: Path, replacements: dict[str, str]) -> str:
    code = source.read_text("utf-8")
    for pattern, replacement in replacements.items():
        code, count = re.subn(pattern, replacement, code)
        if not count:
            sys.exit(f"nothing in {source.name} matches {pattern!r}: update {__file__}")
    code = f"# Code generated from {source.name} by `make generate`. DO NOT EDIT.\n{code}"
    return ruff(target, ruff(target, code, "check", "--select=I", "--fix"), "format")


def ruff(target: Path, code: str, *arguments: str) -> str:
    command = [sys.executable, "-m", "ruff", *arguments, "--quiet", f"--stdin-filename={target}"]
    return subprocess.check_output(command, input=code, encoding="utf-8")


if __name__ == "__main__":
    for name, replacements in ("_client.py", CLIENT), ("_authorizer.py", AUTHORIZER):
        source, target = PACKAGE / name, PACKAGE / f"_async{name}"
        generated = generate(source, target, replacements)
        if "--check" not in sys.argv:
            target.write_text(generated, "utf-8")
        elif target.read_text("utf-8") != generated:
            sys.exit(f"{target.name} is out of date: edit {source.name} instead of it, and run make generate")
