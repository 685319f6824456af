"""Copies a topic in transactions of kafka-python: see programs/README.md."""
import itertools
import logging
import os
import signal
import time

import kafka

ADDR, IN, OUT, NAME = (os.environ[name] for name in ("ADDR", "IN", "OUT", "NAME"))
# When its coordinator refuses a connection, the client drops the request and waits for the answer for ever. The alarm ends the program.
HANG_SECONDS = 8

logging.basicConfig(level=logging.WARNING, format="%(asctime)s %(name)s %(message)s")
signal.alarm(HANG_SECONDS)
p = kafka.KafkaProducer(bootstrap_servers=ADDR.split(","), transactional_id=NAME)
p.init_transactions()
c = kafka.KafkaConsumer(IN, bootstrap_servers=ADDR.split(","), group_id=NAME, group_instance_id=NAME, auto_offset_reset="earliest",
                        enable_auto_commit=False, isolation_level="read_committed")
for n in itertools.count(1):
    signal.alarm(0)
    while not (taken := c.poll(timeout_ms=2000)):
        pass
    signal.alarm(HANG_SECONDS)
    p.begin_transaction()
    try:
        for m in itertools.chain(*taken.values()):
            p.send(OUT, m.value, m.key)
        p.send_offsets_to_transaction({at: kafka.OffsetAndMetadata(ms[-1].offset + 1, "", -1) for at, ms in taken.items()}, c.group_metadata())
        p.flush()
        time.sleep(0.2)
        if n % 5:
            p.commit_transaction()
            continue
    except kafka.errors.KafkaError as e:
        logging.warning("abort: %r", e)
    p.abort_transaction()  # raises after an error that is fatal
    for at in c.assignment():
        c.seek(at, c.committed(at) or 0)
