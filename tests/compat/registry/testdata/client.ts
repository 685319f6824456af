// Does the jobs of package registry. usage: node client.js confluent|kafkajs
import { readFileSync } from "node:fs";
import { createFileRegistry, createMutableRegistry, fromBinary, fromJsonString } from "@bufbuild/protobuf";
import { FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import * as sr from "@confluentinc/schemaregistry";
import { SchemaRegistry } from "@kafkajs/confluent-schema-registry";
import type { ConfluentSchema } from "@kafkajs/confluent-schema-registry/dist/@types";
import Ajv2020 from "ajv/dist/2020";

interface Job {
  Registry: string;
  Login: string;
  Topic: string;
  Schema: { schemaType: "AVRO" | "JSON" | "PROTOBUF"; schema: string; references?: sr.Reference[] };
  Message: string;
  Descriptors: string;
  Value: string;
  Registers: boolean;
  InHeader: boolean;
  Payload: string | null;
  Header: string | null;
}

type Result = Partial<Record<"Value" | "Payload" | "Header" | "Error", string>>;

const bytes = (text: string): Buffer => Buffer.from(text, "base64");

async function write(client: sr.Client, job: Job): Promise<Result> {
  const conf: sr.SerializerConfig = {
    autoRegisterSchemas: job.Registers,
    schemaIdSerializer: job.InHeader ? sr.HeaderSchemaIdSerializer : sr.PrefixSchemaIdSerializer,
  };
  let value: unknown = JSON.parse(job.Value);
  let serializer: sr.Serializer;
  if (job.Message) {
    const registry = createMutableRegistry(createFileRegistry(fromBinary(FileDescriptorSetSchema, bytes(job.Descriptors))));
    value = fromJsonString(registry.getMessage(job.Message)!, job.Value);
    serializer = new sr.ProtobufSerializer(client, sr.SerdeType.VALUE, { ...conf, registry });
  } else {
    // A schema that the serializer derives from a value has neither names nor references.
    conf.useSchemaId = await client[job.Registers ? "register" : "getId"](`${job.Topic}-value`, job.Schema, false);
    conf.autoRegisterSchemas = false;
    if (job.InHeader) Object.assign(conf, { useSchemaId: undefined, useLatestVersion: true }); // an id alone gives it no GUID
    const kind = job.Schema.schemaType === "AVRO" ? sr.AvroSerializer : sr.JsonSerializer;
    serializer = new kind(client, sr.SerdeType.VALUE, conf);
  }
  const headers: Record<string, Buffer> = {};
  const payload = await serializer.serialize(job.Topic, value, headers);
  return { Payload: payload.toString("base64"), Header: headers[sr.VALUE_SCHEMA_ID_HEADER]?.toString("base64") };
}

async function confluent(job: Job): Promise<Result> {
  const login = job.Login ? { basicAuthCredentials: { credentialsSource: "USER_INFO" as const, userInfo: job.Login } } : {};
  const client = new sr.SchemaRegistryClient({ baseURLs: [job.Registry], ...login });
  if (!job.Payload) return write(client, job);
  const kind = { AVRO: sr.AvroDeserializer, JSON: sr.JsonDeserializer, PROTOBUF: sr.ProtobufDeserializer }[job.Schema.schemaType];
  const conf: sr.JsonDeserializerConfig = { validate: true };
  const headers = job.Header ? { [sr.VALUE_SCHEMA_ID_HEADER]: bytes(job.Header) } : {};
  const value: unknown = await new kind(client, sr.SerdeType.VALUE, conf).deserialize(job.Topic, bytes(job.Payload), headers);
  return { Value: JSON.stringify(value, (key, part: unknown) => (key === "$typeName" ? undefined : part)) };
}

async function kafkajs(job: Job): Promise<Result> {
  // Go derives schemas of draft 2020-12, which the default validator does not know.
  const client = new SchemaRegistry({ host: job.Registry }, { JSON: { ajvInstance: new Ajv2020() } });
  if (job.Payload) return { Value: JSON.stringify(await client.decode(bytes(job.Payload))) };
  const subject = `${job.Topic}-value`;
  const schema = { type: job.Schema.schemaType, schema: job.Schema.schema, references: job.Schema.references } as ConfluentSchema;
  let id: number;
  if (job.Registers) id = (await client.register(schema, { subject })).id;
  else if (schema.references) id = await client.getLatestSchemaId(subject); // its look-up sends no references
  else id = await client.getRegistryIdBySchema(subject, schema);
  return { Payload: (await client.encode(id, JSON.parse(job.Value))).toString("base64") };
}

async function main(): Promise<void> {
  const run = process.argv[2] === "kafkajs" ? kafkajs : confluent;
  const results: Result[] = [];
  for (const job of JSON.parse(readFileSync(0, "utf8")) as Job[]) {
    results.push(await run(job).catch((error: unknown) => ({ Error: String(error) })));
  }
  console.log(JSON.stringify(results));
}

void main();
