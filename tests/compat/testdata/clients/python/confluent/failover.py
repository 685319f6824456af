"""Runs a producer, a consumer and a copier through failovers: see ../../README.md."""
import os
import threading
import time
from collections.abc import Callable
from contextlib import closing

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition

Config = dict[str, str | int | bool]

COMMON: Config = {"bootstrap.servers": os.environ["ADDR"]}
if "CA" in os.environ:
    COMMON |= {"security.protocol": "SASL_SSL", "ssl.ca.location": os.environ["CA"], "sasl.mechanism": "SCRAM-SHA-512",
               "sasl.username": "app", "sasl.password": os.environ["PASSWORD"]}


def now() -> int:
    return time.time_ns() // 1_000_000


def write_line(line: str) -> None:
    os.write(1, f"{line}\n".encode())  # A single write keeps the lines of different threads apart.


def report(role: str, record: Message) -> None:
    write_line(f"{role} {record.partition()} {(record.value() or b'').decode()} {now()}")


def subscribe(group: str, own: Config) -> Consumer:
    consumer = Consumer(COMMON | own | {"group.id": group, "auto.offset.reset": "earliest"})
    consumer.subscribe(["app-source"])
    return consumer


def produce(name: str) -> None:
    def on_delivery(error: KafkaError | None, record: Message) -> None:
        if error is not None:
            raise KafkaException(error)
        report("producer", record)

    producer = Producer(COMMON | {"enable.idempotence": True})
    while True:
        for partition in range(3):
            producer.produce(name, str(now()), partition=partition, on_delivery=on_delivery)
        producer.flush()
        time.sleep(1)


def consume(name: str) -> None:
    with closing(subscribe(name, {"client.rack": "rack-2"})) as consumer:
        while True:
            if (record := consumer.poll(1)) is None:
                continue
            if record.error():
                raise KafkaException(record.error())
            report("consumer", record)


def copy(name: str) -> None:
    remedy: Config = {"connections.max.idle.ms": 5000} if "REMEDY" in os.environ else {}
    producer = Producer(COMMON | remedy | {"transactional.id": name})
    producer.init_transactions()
    with closing(subscribe(name, {"enable.auto.commit": False})) as consumer:
        while True:
            if not (records := consumer.consume(500, 1)):
                continue
            producer.begin_transaction()
            for record in records:
                if record.error():
                    raise KafkaException(record.error())
                producer.produce(name, record.value(), partition=record.partition())
            ends = {r.partition(): TopicPartition(r.topic(), r.partition(), r.offset() + 1) for r in records}
            producer.send_offsets_to_transaction(list(ends.values()), consumer.consumer_group_metadata())
            producer.commit_transaction()
            for record in records:
                report("copier", record)


def supervise(role: str, run: Callable[[str], None]) -> None:
    while True:
        try:
            run(f"{os.environ['NAME']}-{role}")
        except KafkaException as error:
            write_line(f"failed {role} {error}")
        time.sleep(1)


threading.Thread(target=supervise, args=("producer", produce)).start()
threading.Thread(target=supervise, args=("consumer", consume)).start()
supervise("copier", copy)
