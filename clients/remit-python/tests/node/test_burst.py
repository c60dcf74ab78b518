import asyncio

from remit_client.testing import LocalNode


def test_3000_simultaneous_checks_with_default_concurrency(project: LocalNode) -> None:
    project.client.grant("anna", "/even", roles="reader")

    async def burst() -> list[bool]:
        async with project.async_client() as remit:
            paths = (f"/{'odd' if n % 2 else 'even'}/{n}" for n in range(3000))
            # The last check waits for all others, which takes longer than the default timeout on a busy machine.
            return await asyncio.gather(*(remit.check("anna", "read", path, timeout=300) for path in paths))

    assert asyncio.run(burst()) == [True, False] * 1500
