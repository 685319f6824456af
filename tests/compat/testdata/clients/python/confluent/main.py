"""Drives confluent-kafka, which carries librdkafka."""
import time
from typing import Any

import confluent_kafka as ck
from confluent_kafka import admin as ad

import proto
from proto import emit, stopped


kept = {}


def reach(r):
    conf = {"bootstrap.servers": r["addr"]}
    if login := r.get("login"):
        conf.update({"security.protocol": "SASL_SSL", "ssl.ca.location": login["ca"], "sasl.mechanism": login["mechanism"], "error_cb": refuse})
        if login["mechanism"] != "OAUTHBEARER":
            conf.update({"sasl.username": login["user"], "sasl.password": login["password"]})
        elif login.get("token"):
            conf["oauth_cb"] = lambda _: (login["token"], time.time() + 3600)
        else:
            conf.update({"sasl.oauthbearer.method": "oidc", "sasl.oauthbearer.token.endpoint.url": login["endpoint"], "sasl.oauthbearer.client.id": login["user"],
                         "sasl.oauthbearer.client.secret": login["password"], "sasl.oauthbearer.scope": "kafka"})
    return conf


refusals = []


def refuse(err):
    """The library tries again for ever when a broker does not let it in."""
    if err.code() == ck.KafkaError._AUTHENTICATION:
        refusals.append(err.str())


def produce(r):
    refusals.clear()
    conf = {**reach(r), "compression.type": r["compression"], "linger.ms": 5}
    if r["mode"] == "ordinary":
        conf["acks"] = "all"
    if r["mode"] in ("idempotent", "kept"):
        conf["enable.idempotence"] = True
    p = r["mode"] == "kept" and kept.get(r["addr"]) or ck.Producer(conf)
    if r["mode"] == "kept":
        kept[r["addr"]] = p
    failed = []

    def report(i):
        def told(err, msg):
            if err:
                failed.append(err)
            else:
                emit("acked", index=i, offset=msg.offset())
        return told

    for i in range(r["first"], r["first"] + r["count"]):
        p.produce(r["topic"], proto.value(i), proto.key(i), r["partition"], on_delivery=report(i),
                  timestamp=r["time"] + i * 1000, headers=[("n", str(i).encode())])
    deadline = time.time() + 30
    while p.flush(0.1) and time.time() < deadline:
        if refusals:
            p.purge()
            raise PermissionError(refusals[0])
    if len(p) or failed:
        raise RuntimeError(f"not delivered: {failed[:1]}")


def consumer(r):
    if r.get("op") == "new-protocol":
        return ck.Consumer({"bootstrap.servers": r["addr"], "group.id": r["group"], "group.protocol": "consumer", "auto.offset.reset": "earliest",
                            "enable.auto.commit": False})
    return ck.Consumer({**reach(r), "topic.metadata.refresh.interval.ms": 1000, "group.id": r.get("group") or "unused", "auto.offset.reset": "earliest", "enable.auto.commit": False,
                        "heartbeat.interval.ms": 500, "session.timeout.ms": 10000, "fetch.wait.max.ms": 100})


def say(m):
    proto.record(m.partition(), m.offset(), m.timestamp()[1], m.key(), m.value(), m.headers())


def consume(r):
    c = consumer(r)
    at = ck.TopicPartition(r["topic"], r["partition"], r["offset"])
    if r.get("op") == "time":
        at.offset = r["time"]
        at = c.offsets_for_times([at], timeout=20)[0]
    c.assign([at])
    deadline, n = time.time() + 30, 0
    while n < r["count"]:
        m = c.poll(0.5)
        if m is None:
            if time.time() > deadline:
                raise TimeoutError("not enough records in 30 s")
            continue
        if m.error():
            raise RuntimeError(m.error())
        say(m)
        n += 1
    c.close()


def group_with_defaults(r: dict[str, str]) -> None:
    protocol = {"group.protocol": "consumer"} if r.get("op") == "new-protocol" else {}
    c = ck.Consumer({"bootstrap.servers": r["addr"], "group.id": r["group"], **protocol})
    c.subscribe([r["topic"]])
    while not stopped.is_set():
        if (m := c.poll(0.1)) is not None and not m.error():
            say(m)
    c.close()


def group(r):
    if r.get("mode") == "defaults":
        return group_with_defaults(r)
    c = consumer(r)
    held, read = set(), {}

    def commit():
        if not read:
            return
        try:
            for at in c.commit(offsets=[ck.TopicPartition(*tp, offset) for tp, offset in read.items()], asynchronous=False):
                if at.error:
                    raise ck.KafkaException(at.error)
            emit("committed")
        except ck.KafkaException as e:
            emit("failed", error=f"commit: {e}")
        read.clear()

    def change(how):
        def told(_, partitions):
            commit()
            how((p.topic, p.partition) for p in partitions)
            emit("assigned", partitions=[partition for _, partition in held])
        return told

    c.subscribe([r["topic"]], on_assign=change(held.update), on_revoke=change(held.difference_update))
    while not stopped.is_set():
        m = c.poll(0 if read else 0.1)
        if m is None:
            commit()
        elif not m.error():
            say(m)
            read[m.topic(), m.partition()] = m.offset() + 1
        elif r.get("op") == "new-protocol":
            emit("failed", error=f"poll: {m.error()}")
    c.close()


def admin(r):
    a = ad.AdminClient({"bootstrap.servers": r["addr"]})
    op, topic, name = r["op"], r.get("topic"), r.get("group")
    tp = ck.TopicPartition(topic, r["partition"]) if topic else None
    res = ad.ConfigResource(ad.ResourceType.TOPIC, topic) if topic else None
    out = ""
    if op == "create-topic":
        a.create_topics([ad.NewTopic(topic, r["partitions"], 1)])[topic].result(20)
    elif op == "describe-topic":
        out = len(a.describe_topics(ck.TopicCollection([topic]))[topic].result(20).partitions)
    elif op == "add-partitions":
        a.create_partitions([ad.NewPartitions(topic, r["partitions"])])[topic].result(20)
    elif op == "alter-config":
        res.add_incremental_config(ad.ConfigEntry("retention.ms", r["value"], incremental_operation=ad.AlterConfigOpType.SET))
        a.incremental_alter_configs([res])[res].result(20)
    elif op == "describe-config":
        out = a.describe_configs([res])[res].result(20)["retention.ms"].value
    elif op == "list-offsets":
        out = a.list_offsets({tp: ad.OffsetSpec.latest()})[tp].result(20).offset
    elif op == "delete-topic":
        a.delete_topics([topic])[topic].result(20)
    elif op == "list-topics":
        out = topic in a.list_topics(timeout=20).topics
    elif op == "list-groups":
        out = str(any(g.group_id == name for g in a.list_consumer_groups().result(20).valid))
    elif op == "describe-group":
        out = a.describe_consumer_groups([name])[name].result(20).state.name
    elif op == "group-offsets":
        out = a.list_consumer_group_offsets([ck.ConsumerGroupTopicPartitions(name, [tp])])[name].result(20).topic_partitions[0].offset
    elif op == "delete-group":
        a.delete_consumer_groups([name])[name].result(20)
    else:
        raise proto.Unsupported(op)
    emit("value", value=str(out))


def outcome(m: ck.Message) -> ck.AcknowledgeType:
    if m.value() == b"bad":
        return ck.AcknowledgeType.REJECT
    if m.value() == b"never" or m.value() == b"again" and m.delivery_count() == 1:
        return ck.AcknowledgeType.RELEASE
    return ck.AcknowledgeType.ACCEPT


def share(r: dict[str, Any]) -> None:
    if r["time"]:
        raise proto.Unsupported("the client's share consumer cannot renew the lock on a record")
    with ck.ShareConsumer({**reach(r), "group.id": r["group"], "share.acknowledgement.mode": r["mode"]}) as c:
        c.subscribe([r["topic"]])
        while not stopped.is_set():
            try:
                work(c, r["mode"] == "explicit")
            except ck.KafkaException as e:
                emit("failed", error=f"poll: {e}")


def work(c: ck.ShareConsumer, explicit: bool) -> None:
    accepted: list[ck.Message] = []
    for m in c.poll(0.2):
        emit("record", key=m.key().decode(), index=m.delivery_count())
        if explicit:
            c.acknowledge(m, outcome(m))
        if not explicit or outcome(m) == ck.AcknowledgeType.ACCEPT:
            accepted.append(m)
    for partition, failure in c.commit_sync().items():
        if failure:
            emit("failed", error=f"commit: {failure}")
            continue
        for m in accepted:
            if m.partition() == partition.partition:
                emit("accepted", key=m.key().decode(), index=m.delivery_count())


def survive(r):
    p = ck.Producer({"bootstrap.servers": r["addr"]})

    def report(i):
        return lambda err, _: emit("failed", index=i, error=str(err)) if err else emit("acked", index=i)

    i = 0
    while not stopped.is_set():
        p.produce(r["topic"], str(i).encode(), on_delivery=report(i))
        p.poll(0)
        i += 1
        time.sleep(0.002)
    p.flush(60)


proto.main({"info": lambda r: emit("info", value=ck.__version__), "produce": produce, "consume": consume, "group": group, "share": share, "admin": admin, "survive": survive})
