"""Runs scim2-tester, and compares its findings with those that the docs accept."""

import argparse
import os
import random
import re
import sys
from collections import Counter
from pathlib import Path

from httpx2 import Client
from scim2_client.engines.httpx2 import SyncSCIMClient
from scim2_tester import Outcome, check_server


def deliberate(page: Path) -> set[str]:
    """Return the first column of the table in the section "Compliance"."""
    section = page.read_text().split("\n## Compliance\n")[1].split("\n## ")[0]
    return set(re.findall(r"(?m)^\| `([^`]+)` \|", section))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("url", help="base URL; the bearer token is in SCIM_KEY")
    parser.add_argument("page", type=Path, help="page that lists deliberate findings")
    parser.add_argument("--seed", type=int, default=random.randrange(1_000_000))
    args = parser.parse_args()

    accepted = deliberate(args.page)
    headers = {"Authorization": "Bearer " + os.environ["SCIM_KEY"]}
    with Client(base_url=args.url, headers=headers, timeout=60, trust_env=False) as web:
        results = check_server(SyncSCIMClient(web), seed=args.seed)

    problems = []
    found = set()
    for result in results:
        name = result.id
        if result.status.outcome == Outcome.SKIPPED:
            print(f"skipped: {name}: {result.reason}")
        elif result.status.outcome != Outcome.PASSED:
            found.add(name)
            if name in accepted:
                print(f"deliberate: {name}: {result.reason}")
            else:
                problems.append(f"{name}: {result.reason}\n  {result.data}")
    problems += [f"{name}: passes, but is in the docs" for name in accepted - found]
    passed = {r.resource_type for r in results if r.status.outcome == Outcome.PASSED}
    problems += [f"no check of {kind} passed" for kind in {"User", "Group"} - passed]

    for problem in problems:
        print("FAIL:", problem)
    counts = Counter(result.status.name.lower() for result in results)
    summary = ", ".join(f"{count} {status}" for status, count in counts.most_common())
    print(f"{len(results)} checks with --seed {args.seed}: {summary}")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
