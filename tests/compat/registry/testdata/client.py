"""Does the jobs of package registry with Confluent's serializers for Python."""

import json
import sys
from base64 import b64decode, b64encode
from typing import Any, TypedDict

from confluent_kafka import schema_registry as sr
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from google.protobuf.message import Message


class Job(TypedDict):
    Registry: str
    Login: str
    Topic: str
    Schema: dict[str, Any]
    Message: str
    Descriptors: str
    Value: str
    Registers: bool
    InHeader: bool
    Payload: str | None
    Header: str | None


def message_class(job: Job) -> type[Message]:
    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString(b64decode(job["Descriptors"])).file:
        pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(job["Message"]))


def write(client: sr.SchemaRegistryClient, job: Job) -> dict[str, str | None]:
    put_id = sr.header_schema_id_serializer if job["InHeader"] else sr.prefix_schema_id_serializer
    conf = {"auto.register.schemas": job["Registers"], "schema.id.serializer": put_id}
    headers: list[tuple[str, Any]] = []
    context = SerializationContext(job["Topic"], MessageField.VALUE, headers)
    schema, value = sr.Schema.from_dict(job["Schema"]), json.loads(job["Value"])
    if schema.schema_type == "AVRO":
        payload = AvroSerializer(client, schema, conf=conf)(value, context)
    elif schema.schema_type == "JSON":
        payload = JSONSerializer(schema, client, conf=conf)(value, context)
    else:
        kind = message_class(job)
        payload = ProtobufSerializer(kind, client, conf)(json_format.ParseDict(value, kind()), context)
    return {"Payload": b64encode(payload).decode(), "Header": b64encode(headers[0][1]).decode() if headers else None}


def read(client: sr.SchemaRegistryClient, job: Job, payload: bytes) -> dict[str, str | None]:
    headers = [("__value_schema_id", b64decode(job["Header"]))] if job["Header"] else []
    context = SerializationContext(job["Topic"], MessageField.VALUE, headers)
    if job["Schema"]["schemaType"] == "AVRO":
        value = AvroDeserializer(client)(payload, context)
    elif job["Schema"]["schemaType"] == "JSON":
        value = JSONDeserializer(None, schema_registry_client=client)(payload, context)
    else:
        value = json_format.MessageToDict(ProtobufDeserializer(message_class(job), {}, client)(payload, context))
    return {"Value": json.dumps(value)}


def do(job: Job) -> dict[str, str | None]:
    login = {"basic.auth.user.info": job["Login"]} if job["Login"] else {}
    client = sr.SchemaRegistryClient({"url": job["Registry"], **login})
    try:
        return read(client, job, b64decode(job["Payload"])) if job["Payload"] else write(client, job)
    except Exception as error:  # the test judges it
        return {"Error": repr(error)}


if __name__ == "__main__":
    json.dump([do(job) for job in json.load(sys.stdin)], sys.stdout)
