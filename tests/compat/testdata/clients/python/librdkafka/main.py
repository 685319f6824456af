"""Drives librdkafka itself, in versions whose Python package no current Python loads."""
import ctypes as c
import glob
import os
import time

import proto
from proto import emit, stopped


class Message(c.Structure):
    _fields_ = [("err", c.c_int), ("topic", c.c_void_p), ("partition", c.c_int32), ("payload", c.c_void_p), ("len", c.c_size_t),
                ("key", c.c_void_p), ("key_len", c.c_size_t), ("offset", c.c_int64), ("opaque", c.c_void_p)]


class Place(c.Structure):
    _fields_ = [("topic", c.c_char_p), ("partition", c.c_int32), ("offset", c.c_int64), ("metadata", c.c_void_p), ("metadata_size", c.c_size_t),
                ("opaque", c.c_void_p), ("err", c.c_int), ("private", c.c_void_p)]


class Places(c.Structure):
    _fields_ = [("count", c.c_int), ("size", c.c_int), ("list", c.POINTER(Place))]


class Topic(c.Structure):
    _fields_ = [("name", c.c_char_p), ("partitions", c.c_int), ("list", c.c_void_p), ("err", c.c_int)]


class Metadata(c.Structure):
    _fields_ = [("brokers", c.c_int), ("broker_list", c.c_void_p), ("topics", c.c_int), ("list", c.POINTER(Topic)), ("id", c.c_int32), ("name", c.c_char_p)]


def load():
    root = os.path.join(os.path.dirname(os.path.abspath(__file__)), "package")
    for needed in ["libz", "libcrypto", "libssl", "librdkafka"]:  # each finds those before it by name
        for path in glob.glob(f"{root}/confluent_kafka*/**/{needed}*", recursive=True) + glob.glob(f"{root}/confluent_kafka/.libs/{needed}*"):
            lib = c.CDLL(path, c.RTLD_GLOBAL)
    pointers = ["conf_new", "new", "queue_get_main", "queue_get_consumer", "queue_poll", "event_message_next", "consumer_poll", "topic_partition_list_new", "topic_partition_list_add"]
    for name in pointers:
        getattr(lib, "rd_kafka_" + name).restype = c.c_void_p
    for name in ["version_str", "err2str"]:
        getattr(lib, "rd_kafka_" + name).restype = c.c_char_p
    lib.rd_kafka_message_timestamp.restype = c.c_int64
    return lib


lib = load()
PRODUCER, CONSUMER, DELIVERY_REPORTS, TIMED_OUT, UNKNOWN_PARTITION = 0, 1, 1, -185, -190


def check(err):
    if err:
        raise RuntimeError(lib.rd_kafka_err2str(err).decode())


def once_known(ask):
    """Asks again: a new client of these versions may not know the partition yet, at Apache Kafka too."""
    deadline = time.time() + 20
    while (err := ask()) == UNKNOWN_PARTITION and time.time() < deadline:
        time.sleep(0.1)
    return err


def reach(login):
    if not login:
        return {}
    conf = {"security.protocol": "SASL_SSL", "ssl.ca.location": login["ca"], "sasl.mechanisms": login["mechanism"]}
    if login["mechanism"] != "OAUTHBEARER":
        return {**conf, "sasl.username": login["user"], "sasl.password": login["password"]}
    return {**conf, "sasl.oauthbearer.method": "oidc", "sasl.oauthbearer.token.endpoint.url": login["endpoint"], "sasl.oauthbearer.client.id": login["user"],
            "sasl.oauthbearer.client.secret": login["password"], "sasl.oauthbearer.scope": "kafka"}


def client(kind, addr, login=None, **conf):
    text, handle = c.create_string_buffer(512), lib.rd_kafka_conf_new()
    for name, value in {"bootstrap.servers": addr, **reach(login), **conf}.items():
        if lib.rd_kafka_conf_set(c.c_void_p(handle), name.replace("_", ".").encode(), str(value).encode(), text, c.c_size_t(512)):
            if value == "zstd":
                raise proto.Unsupported("this version has no zstd")
            raise proto.Unsupported(f"this version rejects `{name.replace('_', '.')}={value}`")
    if kind == PRODUCER:
        lib.rd_kafka_conf_set_events(c.c_void_p(handle), DELIVERY_REPORTS)
    rk = lib.rd_kafka_new(kind, c.c_void_p(handle), text, c.c_size_t(512))
    if not rk:
        raise RuntimeError(text.value.decode())
    if kind == CONSUMER:
        lib.rd_kafka_poll_set_consumer(c.c_void_p(rk))
    return c.c_void_p(rk)


def send(rk, topic, value, index, key=None, partition=-1, timestamp=0, header=None):
    """One record; its delivery report carries index + 1."""
    args = [c.c_int(1), c.c_char_p(topic.encode()), c.c_int(3), c.c_int32(partition), c.c_int(4), c.c_char_p(value), c.c_size_t(len(value)),
            c.c_int(6), c.c_void_p(index + 1), c.c_int(7), c.c_int(2), c.c_int(8), c.c_int64(timestamp)]
    if key is not None:
        args += [c.c_int(5), c.c_char_p(key), c.c_size_t(len(key))]
    if header is not None:
        args += [c.c_int(9), c.c_char_p(b"n"), c.c_char_p(header), c.c_ssize_t(len(header))]
    return lib.rd_kafka_producev(rk, *args, c.c_int(0))


def reports(queue, ms):
    """The records of which the library knows the fate."""
    event = lib.rd_kafka_queue_poll(queue, ms)
    if not event:
        return
    while m := lib.rd_kafka_event_message_next(c.c_void_p(event)):
        m = Message.from_address(m)
        yield m.opaque - 1, m.offset, m.err
    lib.rd_kafka_event_destroy(c.c_void_p(event))


kept = {}


def produce(r):
    conf = {"compression.codec": r["compression"], "queue.buffering.max.ms": 5}
    if lib.rd_kafka_version_str().startswith(b"0."):
        conf["produce.offset.report"] = "true"  # else it tells the offset of a batch only
    if r["mode"] == "ordinary":
        conf["request.required.acks"] = -1
    if r["mode"] in ("idempotent", "kept"):
        conf["enable.idempotence"] = "true"
    rk = kept.get(r["addr"]) or client(PRODUCER, r["addr"], r.get("login"), **conf)
    if r["mode"] == "kept":
        kept[r["addr"]] = rk
    queue = c.c_void_p(lib.rd_kafka_queue_get_main(rk))
    for i in range(r["first"], r["first"] + r["count"]):
        check(send(rk, r["topic"], proto.value(i), i, proto.key(i), r["partition"], r["time"] + i * 1000, str(i).encode()))
    left, deadline = r["count"], time.time() + 30
    while left:
        for i, offset, err in reports(queue, 200):
            check(err)
            emit("acked", index=i, offset=offset)
            left -= 1
        if time.time() > deadline:
            raise TimeoutError(f"{left} records not delivered after 30 s")


def places(topic, partition, offset):
    list = c.c_void_p(lib.rd_kafka_topic_partition_list_new(1))
    Place.from_address(lib.rd_kafka_topic_partition_list_add(list, topic.encode(), partition)).offset = offset
    return list


def consumer(r):
    return client(CONSUMER, r["addr"], r.get("login"), **{"group.id": r.get("group") or "unused", "auto.offset.reset": "earliest", "enable.auto.commit": "false",
                                          "heartbeat.interval.ms": 500, "session.timeout.ms": 10000, "fetch.wait.max.ms": 100, "metadata.max.age.ms": 1000, "topic.metadata.refresh.interval.ms": 1000})


def text(address, length):
    return c.string_at(address, length) if address else b""


def poll(rk, ms):
    """A message and what frees it, or nothing."""
    at = lib.rd_kafka_consumer_poll(rk, ms)
    if not at:
        return None
    m = Message.from_address(at)
    if m.err:
        lib.rd_kafka_message_destroy(c.c_void_p(at))
        return None
    headers, value, size = c.c_void_p(), c.c_void_p(), c.c_size_t()
    header = []
    if not lib.rd_kafka_message_headers(c.c_void_p(at), c.byref(headers)) and not lib.rd_kafka_header_get_last(headers, b"n", c.byref(value), c.byref(size)):
        header = [("n", text(value.value, size.value))]
    proto.record(m.partition, m.offset, lib.rd_kafka_message_timestamp(c.c_void_p(at), None), text(m.key, m.key_len), text(m.payload, m.len), header)
    return c.c_void_p(at)


def consume(r):
    rk, offset = consumer(r), r["offset"]
    if r.get("op") == "time":
        times = places(r["topic"], r["partition"], r["time"])
        check(once_known(lambda: lib.rd_kafka_offsets_for_times(rk, times, 20000)))
        offset = Places.from_address(times.value).list[0].offset
    check(lib.rd_kafka_assign(rk, places(r["topic"], r["partition"], offset)))
    left, deadline = r["count"], time.time() + 30
    while left:
        if m := poll(rk, 200):
            lib.rd_kafka_message_destroy(m)
            left -= 1
        elif time.time() > deadline:
            raise TimeoutError("not enough records in 30 s")
    lib.rd_kafka_consumer_close(rk)


def group(r):
    if r.get("op") == "new-protocol":
        raise proto.Unsupported("the client supports only the classic consumer group protocol, not KIP-848")
    rk, held = consumer(r), None
    check(lib.rd_kafka_subscribe(rk, places(r["topic"], -1, 0)))
    while not stopped.is_set():
        m, now = poll(rk, 100), c.POINTER(Places)()
        check(lib.rd_kafka_assignment(rk, c.byref(now)))
        partitions = sorted(now.contents.list[i].partition for i in range(now.contents.count))
        lib.rd_kafka_topic_partition_list_destroy(now)
        if partitions != held:
            held = partitions
            emit("assigned", partitions=held)
        if m:
            lib.rd_kafka_commit_message(rk, m, 0)
            lib.rd_kafka_message_destroy(m)
            emit("committed")
    lib.rd_kafka_consumer_close(rk)


def admin(r):
    rk, out = client(PRODUCER, r["addr"]), ""
    if r["op"] in ("list-topics", "describe-topic"):
        m = c.POINTER(Metadata)()
        check(lib.rd_kafka_metadata(rk, 1, None, c.byref(m), 20000))
        topics = {m.contents.list[i].name.decode(): m.contents.list[i].partitions for i in range(m.contents.topics)}
        out = r["topic"] in topics if r["op"] == "list-topics" else topics.get(r["topic"], 0)
    elif r["op"] == "list-offsets":
        low, high = c.c_int64(), c.c_int64()
        check(once_known(lambda: lib.rd_kafka_query_watermark_offsets(rk, r["topic"].encode(), r["partition"], c.byref(low), c.byref(high), 20000)))
        out = high.value
    else:
        raise proto.Unsupported("for old librdkafka versions, the admin test only lists topics and offsets")
    emit("value", value=str(out))


def survive(r):
    rk = client(PRODUCER, r["addr"])
    queue, sent, known = c.c_void_p(lib.rd_kafka_queue_get_main(rk)), 0, 0

    def tell(ms):
        n = 0
        for i, _, err in reports(queue, ms):
            emit("failed" if err else "acked", index=i)
            n += 1
        return n

    while not stopped.is_set():
        if send(rk, r["topic"], str(sent).encode(), sent):
            emit("failed", index=sent)
            known += 1
        sent += 1
        known += tell(0)
        time.sleep(0.002)
    deadline = time.time() + 60
    while known < sent and time.time() < deadline:
        known += tell(200)


proto.main({"info": lambda r: emit("info", value=lib.rd_kafka_version_str().decode()), "produce": produce, "consume": consume, "group": group, "admin": admin, "survive": survive})
