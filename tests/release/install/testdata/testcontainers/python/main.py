"""Starts the module's container, and passes a record."""

import sys

from confluent_kafka import Consumer, Producer
from testcontainers.community.kafka import KafkaContainer


def main(image: str) -> None:
    with KafkaContainer(image) as kafka:
        brokers: str = kafka.get_bootstrap_server()
        producer = Producer({"bootstrap.servers": brokers})
        producer.produce("events", b"hello")
        producer.flush(60)
        consumer = Consumer({"bootstrap.servers": brokers, "group.id": "test", "auto.offset.reset": "earliest"})
        consumer.subscribe(["events"])
        for record in consumer.consume(1, 60):
            print("read:", (record.value() or b"").decode())
        consumer.close()


main(sys.argv[1])
