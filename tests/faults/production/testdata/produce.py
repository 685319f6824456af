"""Produces the records of standard input with librdkafka. producer_test.go describes the lines."""
import base64
import functools
import sys

from confluent_kafka import Producer


def report(number, error, message):
    offset = message.offset()
    print(number, error or (-1 if offset is None else offset), flush=True)


with open(sys.argv[1]) as file:
    settings = dict(line.strip().split("=", 1) for line in file)
producer = Producer({**settings, "enable.idempotence": True})
for line in sys.stdin:
    number, topic, partition, value = line.split()
    producer.produce(topic, base64.b64decode(value), partition=int(partition), on_delivery=functools.partial(report, number))
    producer.poll(0)
if producer.flush(100):
    sys.exit("some records were not acknowledged within 100 s")
