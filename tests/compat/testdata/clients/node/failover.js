// @ts-check
// Runs a producer, a consumer and a copier through failovers: see ../README.md.
const { readFileSync } = require('node:fs')
const { setTimeout: sleep } = require('node:timers/promises')
const { Kafka, Partitioners, logLevel } = require('kafkajs')

/** @typedef {{disconnect(): Promise<void>}[]} Clients The clients to close when a role fails. */
/** @typedef {(name: string, clients: Clients) => Promise<void>} Role */

const { ADDR = '', NAME, CA, PASSWORD = '', REMEDY } = process.env
const kafka = new Kafka({
  brokers: ADDR.split(','),
  logLevel: logLevel.WARN,
  ssl: CA ? { ca: readFileSync(CA) } : undefined,
  sasl: CA ? { mechanism: 'scram-sha-512', username: 'app', password: PASSWORD } : undefined,
})

/** @type {(role: string, partition: number, value: Buffer | string | null) => void} */
const report = (role, partition, value) => console.log(`${role} ${partition} ${value} ${Date.now()}`)

/** @type {(clients: Clients, transactionalId?: string) => Promise<import('kafkajs').Producer>} */
async function connectProducer(clients, transactionalId) {
  const producer = kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1, createPartitioner: Partitioners.DefaultPartitioner })
  clients.push(producer)
  await producer.connect()
  return producer
}

/**
 * Consumes until the consumer crashes with an error after which KafkaJS does not restart it.
 * @type {(clients: Clients, config: import('kafkajs').ConsumerConfig, run: import('kafkajs').ConsumerRunConfig) => Promise<void>}
 */
async function runConsumer(clients, config, run) {
  const consumer = kafka.consumer(config)
  clients.push(consumer)
  await consumer.connect()
  await consumer.subscribe({ topic: 'app-source', fromBeginning: true })
  await new Promise((_, reject) => {
    consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error))
    consumer.run(run).catch(reject)
  })
}

/** @type {Role} */
async function produce(name, clients) {
  const producer = await connectProducer(clients)
  for (;; await sleep(1000)) {
    const value = String(Date.now())
    for (const partition of [0, 1, 2]) {
      await producer.send({ topic: name, messages: [{ partition, value }] })
      report('producer', partition, value)
    }
  }
}

/** @type {Role} */
function consume(name, clients) {
  return runConsumer(clients, { groupId: name, rackId: REMEDY ? undefined : 'rack-2' }, {
    eachMessage: async ({ partition, message }) => report('consumer', partition, message.value),
  })
}

/** @type {Role} */
async function copy(name, clients) {
  const producer = await connectProducer(clients, name)
  /** @type {{partition: number, value: Buffer | null}[]} */
  const queue = []
  const ends = [0, 0, 0]
  /** @type {unknown} */
  let crash
  // This fences the previous producer, which must happen before the consumer fetches the group's offsets.
  let transaction = await producer.transaction()
  runConsumer(clients, { groupId: name }, {
    autoCommit: false,
    eachMessage: async ({ partition, message: { offset, value } }) => {
      if (Number(offset) < ends[partition]) return // After a rebalance, the consumer repeats what is not yet committed.
      ends[partition] = Number(offset) + 1
      queue.push({ partition, value })
    },
  }).catch((error) => { crash = error })
  for (; !crash; await sleep(1000)) {
    const records = queue.splice(0)
    if (records.length === 0) continue
    const partitions = [...new Set(records.map((r) => r.partition))].map((partition) => ({ partition, offset: String(ends[partition]) }))
    for (const { partition } of partitions) { // The retry of a send() to several partitions can skip records.
      await transaction.send({ topic: name, messages: records.filter((r) => r.partition === partition) })
    }
    await transaction.sendOffsets({ consumerGroupId: name, topics: [{ topic: 'app-source', partitions }] })
    await transaction.commit()
    records.forEach((r) => report('copier', r.partition, r.value))
    transaction = await producer.transaction()
  }
  throw crash
}

/** @type {(role: string, run: Role) => Promise<void>} */
async function supervise(role, run) {
  for (;; await sleep(1000)) {
    /** @type {Clients} */
    const clients = []
    await run(`${NAME}-${role}`, clients).catch((error) => console.log(`failed ${role} ${error}`))
    await Promise.allSettled(clients.map((client) => client.disconnect()))
  }
}

supervise('producer', produce)
supervise('consumer', consume)
supervise('copier', copy)
