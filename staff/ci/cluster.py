"""Tests a real cluster through the Python library `redis`. staff/ci/cluster runs this with a port."""

import asyncio
import sys
from concurrent.futures import ThreadPoolExecutor

import redis
import redis.asyncio

port = int(sys.argv[1])
for protocol in (2, 3):
    store = redis.Redis(port=port, protocol=protocol, decode_responses=True)
    assert store.ping()
    assert store.set("name", "Ann") is True
    assert store.get("name") == "Ann" and store.strlen("name") == 3
    assert store.get("nobody") is None and store.exists("nobody") == 0
    assert store.execute_command("LAB.APPEND", "name", "a") == "OK"
    # Any server can serve the request.
    assert redis.Redis(port=port + 1, protocol=protocol).get("name") == b"Anna"

    # Counters and conditional writes.
    store.set("visits", "")
    store.set("owner", "")
    assert [store.incr("visits"), store.incr("visits", 41), store.decr("visits", 2)] == [1, 42, 40]
    assert [store.set("owner", name, nx=True) for name in ("Ann", "Bob")] == [True, None]
    assert store.set("owner", "Bob", xx=True, get=True) == "Ann" and store.setnx("owner", "Ann") is False
    assert store.append("owner", "by") == 5 and store.getdel("owner") == "Bobby" and store.get("owner") is None

    pipeline = store.pipeline(transaction=False)
    for number in range(100):
        pipeline.set(f"key{number}", number).get(f"key{number}")
    assert pipeline.execute() == [part for number in range(100) for part in (True, str(number))]

    # By default, a pipeline is a transaction. It is rejected, and changes nothing.
    try:
        store.pipeline().set("name", "refused").set("other", "refused").execute()
        raise SystemExit("this should have been refused")
    except redis.ResponseError as error:
        assert "transactions are not supported" in str(error), error
    assert store.get("name") == "Anna" and store.get("other") is None

    # An empty value is treated as a missing key, and unsupported commands are rejected.
    store.set("name", "")
    assert store.get("name") is None
    for refused in (lambda: store.set("name", "a", px=5, nx=True), lambda: store.delete("name")):
        try:
            refused()
            raise SystemExit("this should have been refused")
        except redis.ResponseError:
            pass


async def many_at_once(protocol: int) -> None:
    store = redis.asyncio.Redis(port=port, protocol=protocol, decode_responses=True)
    assert await store.set("name", "Ann") is True
    assert await asyncio.gather(*[store.get("name") for _ in range(50)]) == ["Ann"] * 50
    pipeline = store.pipeline(transaction=False)
    assert await pipeline.set("name", "Bob").get("name").execute() == [True, "Bob"]
    try:
        await store.pipeline().set("name", "refused").execute()
        raise SystemExit("this should have been refused")
    except redis.ResponseError:
        pass
    assert await store.get("name") == "Bob"
    await store.aclose()


def count(number: int) -> list[int]:
    """Increments a counter through one of the servers."""
    store = redis.Redis(port=port + number % 3)
    return [store.incr("visitors") for _ in range(50)]


for protocol in (2, 3):
    asyncio.run(many_at_once(protocol))
with ThreadPoolExecutor() as threads:
    counted = [number for numbers in threads.map(count, range(12)) for number in numbers]
assert sorted(counted) == list(range(1, 601)), "a visitor was lost, or counted twice"
print(f"Python's redis {redis.__version__}: ok")
