"""Times sequential checks beside bare requests, for `make measure MEASURE="-only sdks"`.

Arguments: rounds, calls per round, principal, permission, resource.
For each round, it prints the median latency and the mean CPU time, in seconds.
"""

import asyncio
import http.client
import json
import os
import sys
import time
from collections.abc import Awaitable, Callable
from contextlib import closing
from statistics import median

import httpx

from remit_client import AsyncRemit, Remit

PATH = "/permissions-service/v1/permissions/check"


async def measure(check: Callable[[], bool | Awaitable[bool]], calls: int) -> dict[str, float]:
    latencies, cpu = [], time.process_time()
    for _ in range(calls):
        began = time.perf_counter()
        result = check()
        if not (result if isinstance(result, bool) else await result):
            raise RuntimeError("the check was denied")
        latencies.append(time.perf_counter() - began)
    return {"wall": median(latencies), "cpu": (time.process_time() - cpu) / calls}


async def main(rounds: str, calls: str, principal: str, permission: str, resource: str) -> None:
    url = httpx.URL(os.environ["REMIT_URL"] + PATH)
    headers = {
        "Authorization": f"Bearer {os.environ['REMIT_KEY']}",
        "Content-Type": "application/json",
        "Remit-Bounded-Staleness": "true",
    }
    fields = {
        "project_name": os.environ["REMIT_PROJECT"],
        "principal_id": principal,
        "permissions": [permission],
        "resource_uris": [resource],
    }
    connection = http.client.HTTPConnection(url.host, url.port)

    def bare() -> bool:
        connection.request("POST", PATH, json.dumps(fields).encode(), headers)
        return bool(json.loads(connection.getresponse().read())["passed"])

    async with AsyncRemit() as async_remit:
        with closing(connection), Remit() as remit, httpx.Client(headers=headers, trust_env=False) as client:
            sides: dict[str, Callable[[], bool | Awaitable[bool]]] = {
                "http.client": bare,
                "Remit": lambda: remit.check(principal, permission, resource),
                "AsyncRemit": lambda: async_remit.check(principal, permission, resource),
                "httpx": lambda: client.post(url, json=fields).json()["passed"],
            }
            for i in range(int(rounds)):
                for name in reversed(sides) if i % 2 else sides:
                    print(json.dumps({"name": name, **await measure(sides[name], int(calls))}))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
