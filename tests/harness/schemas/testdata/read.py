"""Reads records with Confluent's deserializers, and prints each on a line.

usage: read.py BROKER REGISTRY TOPIC Avro|Protobuf|JSON COUNT
"""

import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext
from write import compile_protos


def main(broker: str, registry: str, topic: str, name: str, count: str) -> None:
    client = SchemaRegistryClient({"url": registry})
    if name == "Protobuf":
        message = compile_protos().Order
        keys, values = ProtobufDeserializer(message.Key), ProtobufDeserializer(message)
    elif name == "Avro":
        keys = values = AvroDeserializer(client)
    else:
        keys = values = JSONDeserializer(None, schema_registry_client=client)
    consumer = Consumer({"bootstrap.servers": broker, "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    for _ in range(int(count)):
        record = consumer.poll(60)
        if record is None or record.error():
            sys.exit(f"a record is missing: {record and record.error()}")
        key = keys(record.key(), SerializationContext(topic, MessageField.KEY))
        value = values(record.value(), SerializationContext(topic, MessageField.VALUE))
        print(ascii([str(key), str(value)]))
    consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
