"""Tests a real cluster through the Python library `redis`, with its default timeouts and retries.

staff/ci/cluster runs this with a port, followed by the command that controls the cluster.
"""

import asyncio
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import redis
import redis.asyncio

port, control = int(sys.argv[1]), sys.argv[2:]


def expect_refusal(why: str, call, *arguments, **options) -> None:
    try:
        call(*arguments, **options)
    except redis.ResponseError as error:
        assert why in str(error), error
    else:
        raise AssertionError(f"this should have been refused: {why}")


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
    store.delete("visits")
    store.unlink("owner")
    assert [store.incr("visits"), store.incr("visits", 41), store.decr("visits", 2)] == [1, 42, 40]
    assert [store.set("owner", name, nx=True) for name in ("Ann", "Bob")] == [True, None]
    assert store.set("owner", "Bob", xx=True, get=True) == "Ann" and store.setnx("owner", "Ann") is False
    assert store.append("owner", "by") == 5 and store.getdel("owner") == "Bobby" and store.get("owner") is None

    pipeline = store.pipeline(transaction=False)
    for number in range(100):
        pipeline.set(f"key{number}", number).get(f"key{number}")
    assert pipeline.execute() == [part for number in range(100) for part in (True, str(number))]

    # By default, a pipeline is a transaction. It is rejected, and changes nothing.
    transaction = store.pipeline().set("name", "refused").set("other", "refused")
    expect_refusal("transactions are not supported", transaction.execute)
    assert store.get("name") == "Anna" and store.get("other") is None

    # An empty value and unsupported commands are rejected.
    expect_refusal("an empty value", store.set, "name", "")
    store.execute_command("LAB.DEL", "name")
    assert store.get("name") is None
    expect_refusal("no clock", store.set, "name", "a", px=5, nx=True)
    expect_refusal("no clock", store.expire, "name", 5)
    expect_refusal("one DEL per key", store.delete, "name", "other")
    assert store.info()["redis_version"] == "7.0.0"

    # The library releases a lock with a script. The refusal names a command that does the same.
    lock = store.lock("lock")
    assert lock.acquire(blocking=False)
    token = store.get("lock")
    expect_refusal("LAB.SWAP", lock.release)
    assert store.execute_command("LAB.SWAP", "lock", token, "") == token
    assert store.lock("lock").acquire(blocking=False)
    assert [store.delete("lock"), store.delete("lock")] == [1, 0]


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

# The library sends a whole pipeline before it reads, and sends it again if that takes too long.
store, value = redis.Redis(port=port), b"x" * 60_000
pipeline = store.pipeline(transaction=False).incr("once")
for _ in range(200):
    pipeline.set("large", value).get("large")
assert pipeline.execute() == [1] + [True, value] * 200

pipeline.incr("once")
for _ in range(2500):
    pipeline.echo(value)
expect_refusal("send smaller pipelines", pipeline.execute)
assert store.get("once") == b"2"

# Without a majority, the server must reply before the library reconnects and sends the command again.
stores = {f"unknown{number}": redis.Redis(port=port) for number in range(30)}
for key, store in stores.items():
    store.client_setname(key)
for other in ("1", "2"):
    subprocess.run([*control, "cut", "0", other], check=True, stdout=subprocess.DEVNULL)
with ThreadPoolExecutor(len(stores)) as threads:
    list(threads.map(lambda key: expect_refusal("the outcome is unknown", stores[key].incr, key), stores))
subprocess.run([*control, "heal"], check=True, stdout=subprocess.DEVNULL)
deadline = time.monotonic() + 60
for key, store in stores.items():
    assert store.client_getname() in (key, key.encode()), "the library has reconnected"
    # The server's client keeps trying, so the increment takes effect once the majority is back.
    while (counter := store.get(key)) is None:
        assert time.monotonic() < deadline, f"{key} was never incremented"
    assert counter == b"1", f"{key} is {counter}"
print(f"Python's redis {redis.__version__}: ok")
