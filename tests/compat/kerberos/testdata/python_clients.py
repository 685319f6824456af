"""Writes numbered records with kafka-python or aiokafka, and reads them back. The arguments are LIBRARY BROKER TOPIC."""

import asyncio
import itertools
import sys
from typing import Any

import aiokafka
import kafka

LIBRARY, BROKER, TOPIC = sys.argv[1:]
LOGIN: dict[str, Any] = {"bootstrap_servers": BROKER, "security_protocol": "SASL_PLAINTEXT", "sasl_mechanism": "GSSAPI"}
VALUES = [str(n).encode() for n in range(10)]


def with_kafka_python() -> list[bytes]:
    producer = kafka.KafkaProducer(**LOGIN)
    for value in VALUES:
        producer.send(TOPIC, value).get(60)
    producer.close()
    consumer = kafka.KafkaConsumer(TOPIC, auto_offset_reset="earliest", **LOGIN)
    values = [record.value for record in itertools.islice(consumer, len(VALUES))]
    consumer.close()
    return values


async def with_aiokafka() -> list[bytes]:
    async with aiokafka.AIOKafkaProducer(enable_idempotence=True, **LOGIN) as producer:
        for value in VALUES:
            await producer.send_and_wait(TOPIC, value)
    async with aiokafka.AIOKafkaConsumer(TOPIC, auto_offset_reset="earliest", **LOGIN) as consumer:
        return [(await consumer.getone()).value for _ in VALUES]


read = with_kafka_python() if LIBRARY == "kafka-python" else asyncio.run(with_aiokafka())
if read != VALUES:
    sys.exit(f"read {read}, want {VALUES}")
print(f"wrote and read {len(read)} records")
