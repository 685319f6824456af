"""Writes or reads Avro orders with Confluent's serializers.

usage: orders.py write|read BROKER REGISTRY TOPIC COUNT
"""

import json
import random
import sys
from datetime import datetime, timezone
from decimal import Decimal

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient, topic_subject_name_strategy
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

LINE = {"type": "record", "name": "Line", "fields": [{"name": "sku", "type": "string"}, {"name": "count", "type": "int"}]}
FIELDS = {
    "id": "long",
    "customer": "string",
    "placed": {"type": "long", "logicalType": "timestamp-millis"},
    "total": {"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 2},
    "weight": "double",
    "state": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID", "SENT"]},
    "note": ["null", "string"],
    "lines": {"type": "array", "items": LINE},
}
SCHEMA = json.dumps({"type": "record", "name": "Order", "fields": [{"name": name, "type": kind} for name, kind in FIELDS.items()]})
CONF = {"subject.name.strategy": topic_subject_name_strategy}
DISTINCT = 10_000


def order(draw: random.Random) -> dict[str, object]:
    return {
        "id": draw.getrandbits(62),
        "customer": f"customer-{draw.randrange(10**6)}@example.com",
        "placed": datetime.fromtimestamp(1.7e9 + draw.randrange(10**10) / 1000, timezone.utc),
        "total": Decimal(draw.randrange(10**7)).scaleb(-2),
        "weight": draw.random() * 30,
        "state": draw.choice(["NEW", "PAID", "SENT"]),
        "note": draw.choice([None, "Leave it with the neighbour, please."]),
        "lines": [{"sku": f"SKU-{draw.randrange(10**8)}", "count": draw.randrange(1, 9)} for _ in range(3)],
    }


def write(broker: str, registry: SchemaRegistryClient, topic: str, count: int) -> None:
    serialize, context = AvroSerializer(registry, SCHEMA, conf=CONF), SerializationContext(topic, MessageField.VALUE)
    draw = random.Random(1)
    values = [serialize(order(draw), context) for _ in range(DISTINCT)]
    producer = Producer({"bootstrap.servers": broker, "queue.buffering.max.messages": count, "enable.idempotence": True})
    for i in range(count):
        producer.produce(topic, values[i % DISTINCT])
    if producer.flush(300):
        sys.exit("not every record was written")


def read(broker: str, registry: SchemaRegistryClient, topic: str, count: int) -> None:
    """Makes no JSON: it prints an empty line for each record."""
    deserialize, context = AvroDeserializer(registry, conf=CONF), SerializationContext(topic, MessageField.VALUE)
    consumer = Consumer({"bootstrap.servers": broker, "group.id": "unused", "enable.auto.commit": False, "fetch.queue.backoff.ms": 10})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    while count > 0:
        orders = [deserialize(message.value(), context) for message in consumer.consume(min(count, 1000), 10)]
        sys.stdout.write("\n" * sum(1 for o in orders if o))
        count -= len(orders)
    consumer.close()


if __name__ == "__main__":
    job, broker, url, topic, count = sys.argv[1:]
    {"write": write, "read": read}[job](broker, SchemaRegistryClient({"url": url}), topic, int(count))
