"""Runs a producer, a consumer and a copier through failovers: see ../../README.md."""
import asyncio
import os
import ssl
import time
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from typing import Any, TypeVar

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

Client = TypeVar("Client", AIOKafkaConsumer, AIOKafkaProducer)

COMMON: dict[str, Any] = {"bootstrap_servers": os.environ["ADDR"]}
if "CA" in os.environ:
    COMMON |= {"security_protocol": "SASL_SSL", "ssl_context": ssl.create_default_context(cafile=os.environ["CA"]),
               "sasl_mechanism": "SCRAM-SHA-512", "sasl_plain_username": "app", "sasl_plain_password": os.environ["PASSWORD"]}
REMEDY: dict[str, int] = {"metadata_max_age_ms": 5000} if "REMEDY" in os.environ else {}


def now() -> int:
    return time.time_ns() // 1_000_000


def report(role: str, partition: int, value: bytes) -> None:
    print(role, partition, value.decode(), now(), flush=True)


async def start(cleanup: AsyncExitStack, client: Client) -> Client:
    cleanup.push_async_callback(client.stop)
    await client.start()
    return client


def new_consumer(group: str, **own: Any) -> AIOKafkaConsumer:
    return AIOKafkaConsumer("app-source", group_id=group, auto_offset_reset="earliest", **COMMON, **own)


async def produce(name: str, cleanup: AsyncExitStack) -> None:
    producer = await start(cleanup, AIOKafkaProducer(enable_idempotence=True, **COMMON))
    while True:
        value = str(now()).encode()
        for partition in range(3):
            await producer.send_and_wait(name, value, partition=partition)
            report("producer", partition, value)
        await asyncio.sleep(1)


async def consume(name: str, cleanup: AsyncExitStack) -> None:
    async for record in await start(cleanup, new_consumer(name, client_rack="rack-2", **REMEDY)):
        report("consumer", record.partition, record.value)


async def copy(name: str, cleanup: AsyncExitStack) -> None:
    producer = await start(cleanup, AIOKafkaProducer(transactional_id=name, **COMMON))
    consumer = await start(cleanup, new_consumer(name, enable_auto_commit=False, isolation_level="read_committed"))
    ends: dict[TopicPartition, int] = {}
    while True:
        batches = await consumer.getmany(timeout_ms=1000)
        # A rebalance during a transaction makes the consumer repeat that transaction's records.
        records = [r for partition, batch in batches.items() for r in batch if r.offset >= ends.get(partition, 0)]
        if not records:
            continue
        async with producer.transaction():
            results = [await producer.send(name, r.value, partition=r.partition) for r in records]
            await asyncio.gather(*results)
            ends |= {TopicPartition(r.topic, r.partition): r.offset + 1 for r in records}
            await producer.send_offsets_to_transaction(ends, name)
        for record in records:
            report("copier", record.partition, record.value)
        await asyncio.sleep(1)


async def supervise(role: str, run: Callable[[str, AsyncExitStack], Awaitable[None]]) -> None:
    while True:
        try:
            async with AsyncExitStack() as cleanup:
                await run(f"{os.environ['NAME']}-{role}", cleanup)
        except Exception as error:
            print("failed", role, repr(error), flush=True)
        await asyncio.sleep(1)


async def main() -> None:
    await asyncio.gather(supervise("producer", produce), supervise("consumer", consume), supervise("copier", copy))


asyncio.run(main())
