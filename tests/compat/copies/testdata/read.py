"""Reads topics until librdkafka reports their ends, and commits. readers_test.go describes the arguments and the output."""
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition


def read(job):
    address, group, isolation, *topics = job.split()
    consumer = Consumer({"bootstrap.servers": address, "group.id": group, "isolation.level": isolation,
                         "auto.offset.reset": "earliest", "enable.auto.commit": False, "enable.partition.eof": True})
    partitions = [TopicPartition(topic, 0) for topic in topics]
    consumer.assign(partitions)
    lines, behind, deadline = [], set(topics), time.monotonic() + 120
    while behind:
        if time.monotonic() > deadline:
            raise TimeoutError(f"{group} has not reached the end of {behind}")
        message = consumer.poll(0.1)
        if message is None:
            continue
        if not message.error():
            lines.append(f"record {group} {message.topic()} {message.offset()} {content(message)}")
        elif message.error().code() == KafkaError._PARTITION_EOF:
            behind.discard(message.topic())
        else:
            raise KafkaException(message.error())
    consumer.commit(asynchronous=False)
    lines += [f"position {group} {p.topic} {p.offset}" for p in consumer.position(partitions)]
    consumer.close()
    return lines


def content(message):
    headers = [f"{key}={value.decode()}" for key, value in message.headers() or []]
    return ",".join([message.key().decode(), message.value().decode(), str(message.timestamp()[1]), *headers])


with ThreadPoolExecutor(len(sys.argv)) as pool:
    results = list(pool.map(read, sys.argv[1:]))
for lines in results:
    print("\n".join(lines))
