// Starts the module's container, and passes a record.
import { KafkaContainer } from "@testcontainers/kafka";
import { Kafka, logLevel } from "kafkajs";

async function main(image: string): Promise<void> {
  // On Podman, the module waits until every port that the image exposes is published.
  const container = await new KafkaContainer(image).withExposedPorts(9092, 9644).start();
  const kafka = new Kafka({ brokers: [`${container.getHost()}:${container.getMappedPort(9093)}`], logLevel: logLevel.NOTHING });
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: "events", messages: [{ value: "hello" }] });
  await producer.disconnect();
  const consumer = kafka.consumer({ groupId: "test" });
  await consumer.connect();
  await consumer.subscribe({ topic: "events", fromBeginning: true });
  const value = await new Promise<string>((read) => consumer.run({ eachMessage: async ({ message }) => read(String(message.value)) }));
  console.log(`read: ${value}`);
  await consumer.disconnect();
  await container.stop();
}

void main(process.argv[2]);
