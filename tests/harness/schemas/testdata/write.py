"""Writes orders with Confluent's serializers, and prints what they must decode to.

usage: write.py BROKER REGISTRY TOPIC prefix|header
"""

import base64
import importlib
import json
import math
import sys
import tempfile
import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import datetime, timezone
from decimal import Decimal, getcontext
from pathlib import Path
from typing import Any

import grpc_tools
from confluent_kafka import Producer
from confluent_kafka import schema_registry as sr
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.common.protobuf import decimal_to_protobuf
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.type import money_pb2
from grpc_tools import protoc

getcontext().prec = 60

Serializer = Callable[[Any, SerializationContext], bytes | None]


@dataclass
class Order:
    id: int
    name: str
    total: Decimal  # with nine places
    weight: float


ORDERS = [
    Order(2**53 + 1, "Ada Lovelace", Decimal("12345678901234567890123456789.123456789"), 0.1),
    Order(2**63 - 1, 'Zoë "<b>" \\ 漢字 🚚\n', Decimal("-0.000000001"), math.nan),
    Order(-(2**63), "", Decimal("-99999999999999999999999999999.999999990"), -math.inf),
]
PLACED = datetime(2024, 2, 29, 23, 59, 58, 123456, tzinfo=timezone.utc)
PLACED_TEXT = "2024-02-29T23:59:58.123456Z"
SEAL = bytes([0, 255, 128, 10])
TOKEN = uuid.UUID("0f8fad5b-d9cb-469f-a165-70867728950e")


@dataclass
class Part:
    """A key or a value."""

    serializer: Serializer
    written: Any
    shown: Any


def shown_float(f: float) -> float | str:
    return f if math.isfinite(f) else json.dumps(f)


def reference(client: sr.SchemaRegistryClient, name: str, schema: sr.Schema) -> sr.SchemaReference:
    client.register_schema(name, schema)
    return sr.SchemaReference(name, name, client.lookup_schema(name, schema).version)


def avro_record(name: str, fields: dict[str, Any], *references: sr.SchemaReference) -> sr.Schema:
    listed = [{"name": field, "type": kind} for field, kind in fields.items()]
    return sr.Schema(json.dumps({"type": "record", "namespace": "shop", "name": name, "fields": listed}), "AVRO", list(references))


def avro(client: sr.SchemaRegistryClient, conf: dict[str, Any]) -> Iterator[tuple[Part, Part]]:
    address = reference(client, "shop.Address", avro_record("Address", {"city": "string"}))
    customer = reference(client, "shop.Customer", avro_record("Customer", {"name": "string", "address": "shop.Address"}, address))
    fields = {
        "id": "long",
        "customer": "shop.Customer",
        "total": {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 9},
        "fee": {"type": "fixed", "name": "Fee", "size": 16, "logicalType": "decimal", "precision": 38, "scale": 9},
        "placed": {"type": "long", "logicalType": "timestamp-micros"},
        "day": {"type": "int", "logicalType": "date"},
        "token": {"type": "string", "logicalType": "uuid"},
        "state": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]},
        "items": {"type": "map", "values": "int"},
        "weights": {"type": "array", "items": "double"},
        "seal": "bytes",
        "note": ["null", "string"],
    }
    values = AvroSerializer(client, avro_record("Order", fields, customer), conf=conf)
    keys = AvroSerializer(client, '"long"', conf=conf)
    for o in ORDERS:
        same = {"id": o.id, "customer": {"name": o.name, "address": {"city": "Oslo"}}, "state": "PAID", "items": {"tea": -2}}
        same["note"] = o.name or None
        written = {"total": o.total, "fee": -o.total, "placed": PLACED, "day": PLACED.date(), "token": TOKEN}
        written |= {"weights": [o.weight], "seal": SEAL}
        shown = {"total": f"{o.total:f}", "fee": f"{-o.total:f}", "placed": PLACED_TEXT, "day": "2024-02-29", "token": str(TOKEN)}
        shown |= {"weights": [shown_float(o.weight)], "seal": base64.b64encode(SEAL).decode()}
        yield Part(keys, o.id, o.id), Part(values, same | written, same | shown)


def compile_protos() -> Any:
    own = Path(__file__).parent / "protos"
    decimal = importlib.import_module("confluent_kafka.schema_registry.confluent.type.decimal_pb2")
    for name in ("confluent", "confluent.type", "confluent.type.decimal_pb2"):  # as the generated code imports them
        sys.modules[name] = sys.modules["confluent_kafka.schema_registry." + name]
    with tempfile.TemporaryDirectory() as out:
        descriptors = importlib.import_module("google.protobuf.descriptor_pb2").FileDescriptorSet()
        for module in (decimal, money_pb2):
            module.DESCRIPTOR.CopyToProto(descriptors.file.add())
        Path(out, "imports").write_bytes(descriptors.SerializeToString())
        standard = Path(grpc_tools.__file__).parent / "_proto"
        args = [f"-I{own}", f"-I{standard}", f"--descriptor_set_in={out}/imports", f"--python_out={out}"]
        if protoc.main(["protoc", *args, *map(str, own.glob("shop/*.proto"))]) != 0:
            sys.exit("protoc failed")
        sys.path.insert(0, out)
        return importlib.import_module("shop.order_pb2")


def protobuf(client: sr.SchemaRegistryClient, conf: dict[str, Any]) -> Iterator[tuple[Part, Part]]:
    message = compile_protos().Order
    values, keys = ProtobufSerializer(message, client, conf), ProtobufSerializer(message.Key, client, conf)
    for o in ORDERS:
        same = {"customer": {"name": o.name, "address": {"city": "Oslo"}}, "delivery": {"city": "Bergen"}, "state": "PAID"}
        same |= {"items": {"tea": -2}, "cash": False}
        fee = {"currency_code": "NOK", "units": o.id, "nanos": 0}
        written = message(
            id=o.id, serial=2**64 - 1, total=decimal_to_protobuf(o.total, 9), fee=fee, placed=PLACED, weights=[o.weight], seal=SEAL, **same
        )
        shown = {"id": str(o.id), "serial": str(2**64 - 1), "total": f"{o.total:f}", "fee": fee | {"units": str(o.id)}}
        shown |= {"placed": PLACED_TEXT, "weights": [shown_float(o.weight)], "seal": base64.b64encode(SEAL).decode()}
        yield Part(keys, message.Key(id=o.id), {"id": str(o.id)}), Part(values, written, same | shown)


def json_schema(client: sr.SchemaRegistryClient, conf: dict[str, Any]) -> Iterator[tuple[Part, Part]]:
    def schema(title: str, properties: dict[str, Any], *references: sr.SchemaReference) -> sr.Schema:
        text = {"$schema": "http://json-schema.org/draft-07/schema#", "title": title, "type": "object", "properties": properties}
        return sr.Schema(json.dumps(text), "JSON", list(references))

    customer = reference(client, "customer.json", schema("Customer", {"name": {"type": "string"}}))
    order = schema("Order", {"id": {"type": "integer"}, "customer": {"$ref": "customer.json"}}, customer)
    values = JSONSerializer(order, client, conf=conf)
    keys = JSONSerializer(schema("Key", {"id": {"type": "integer"}}), client, conf=conf)
    for o in ORDERS:
        value = {"id": o.id, "customer": {"name": o.name}, "total": f"{o.total:f}", "units": int(o.total * 10**9)}
        yield Part(keys, {"id": o.id}, {"id": o.id}), Part(values, value, value)


def main(broker: str, registry: str, topic: str, place: str) -> None:
    client = sr.SchemaRegistryClient({"url": registry})
    put_id = {"prefix": sr.prefix_schema_id_serializer, "header": sr.header_schema_id_serializer}[place]
    failures: list[object] = []
    producer = Producer({"bootstrap.servers": broker, "enable.idempotence": True})
    report = []
    for name, records in (("Avro", avro), ("Protobuf", protobuf), ("JSON", json_schema)):
        subject = f"{topic}-{name}"  # a subject has one format
        for key, value in records(client, {"schema.id.serializer": put_id, "subject.name.strategy": sr.topic_subject_name_strategy}):
            headers: list[tuple[str, Any]] = []
            producer.produce(
                topic,
                partition=0,
                key=key.serializer(key.written, SerializationContext(subject, MessageField.KEY, headers)),
                value=value.serializer(value.written, SerializationContext(subject, MessageField.VALUE, headers)),
                headers=headers,
                on_delivery=lambda error, _: failures.append(error) if error else None,
            )
            report.append({"format": name, "key": json.dumps(key.shown), "value": json.dumps(value.shown)})
    if producer.flush(60) or failures:
        sys.exit(f"not every record was written: {failures}")
    json.dump(report, sys.stdout)


if __name__ == "__main__":
    main(*sys.argv[1:])
