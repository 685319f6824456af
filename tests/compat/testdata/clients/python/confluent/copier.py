"""Copies a topic in transactions of librdkafka: see programs/README.md."""
import itertools
import os
import time

import confluent_kafka as ck

ADDR, IN, OUT, NAME = (os.environ[name] for name in ("ADDR", "IN", "OUT", "NAME"))


def insist(call, *args):
    """Repeats a call for as long as the library says that it may be repeated."""
    while True:
        try:
            return call(*args)
        except ck.KafkaException as e:
            if not e.args[0].retriable():
                raise
            print("again:", e, flush=True)


def rewind():
    while True:
        try:
            committed = c.committed(c.assignment(), 30)
            break
        except ck.KafkaException as e:
            print("committed offsets:", e, flush=True)
            time.sleep(0.2)
    for at in committed:
        if at.error:
            raise ck.KafkaException(at.error)
        c.seek(ck.TopicPartition(at.topic, at.partition, max(at.offset, 0)))


p = ck.Producer({"bootstrap.servers": ADDR, "transactional.id": NAME})
insist(p.init_transactions)
c = ck.Consumer({"bootstrap.servers": ADDR, "group.id": NAME, "group.instance.id": NAME, "auto.offset.reset": "earliest", "enable.auto.commit": False})
taken = []
c.subscribe([IN], on_revoke=lambda *_: taken.clear())
for n in itertools.count(1):
    taken.clear()
    while (m := c.poll(0 if taken else 1)) is not None or not taken:
        if m is not None and m.error():
            print("poll:", m.error(), flush=True)
        elif m is not None:
            taken.append(m)
    p.begin_transaction()
    try:
        for m in taken:
            p.produce(OUT, m.value(), m.key())
        ends = {m.partition(): ck.TopicPartition(IN, m.partition(), m.offset() + 1) for m in taken}
        insist(p.send_offsets_to_transaction, list(ends.values()), c.consumer_group_metadata())
        p.flush()
        time.sleep(0.2)
        if n % 5:
            insist(p.commit_transaction)
            continue
    except ck.KafkaException as e:
        if not e.args[0].txn_requires_abort():
            raise
        print("abort:", e, flush=True)
    insist(p.abort_transaction)
    rewind()
