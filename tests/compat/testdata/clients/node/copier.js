// Copies a topic in transactions of kafkajs: see programs/README.md.
const { Kafka, Partitioners, logLevel } = require('kafkajs')

const { ADDR, IN, OUT, NAME } = process.env
const sleep = (ms) => new Promise((done) => setTimeout(done, ms))
const kafka = new Kafka({ brokers: ADDR.split(','), logLevel: logLevel.WARN, retry: { retries: 30, initialRetryTime: 100, maxRetryTime: 1000 } })

// read fills the queue from the group's offsets on. After a rebalance the consumer repeats what is not committed yet.
async function read(queue) {
  const consumer = kafka.consumer({ groupId: NAME, sessionTimeout: 6000, heartbeatInterval: 1000, maxWaitTimeInMs: 200 })
  const next = {}
  await consumer.connect()
  await consumer.subscribe({ topic: IN, fromBeginning: true })
  await consumer.run({
    autoCommit: false,
    eachMessage: async ({ partition, message: { offset, key, value } }) => {
      if (Number(offset) < next[partition]) return
      next[partition] = Number(offset) + 1
      queue.push({ partition, offset: String(next[partition]), key, value })
    },
  })
}

async function main() {
  const producer = kafka.producer({ transactionalId: NAME, idempotent: true, maxInFlightRequests: 1, createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect() // first: it ends the transaction of an earlier process
  const queue = []
  await read(queue)
  for (let n = 1; ; n++) {
    while (queue.length === 0) await sleep(20)
    const taken = queue.slice()
    const ends = new Map(taken.map(({ partition, offset }) => [partition, { partition, offset }]))
    const transaction = await producer.transaction()
    // One partition a call: when a call is retried, kafkajs sends nothing to a broker that has answered it already. Where that
    // broker has taken over another of the call's partitions, those records are reported as written and never sent.
    for (const partition of ends.keys()) {
      await transaction.send({ topic: OUT, messages: taken.filter((m) => m.partition === partition) })
    }
    await transaction.sendOffsets({ consumerGroupId: NAME, topics: [{ topic: IN, partitions: [...ends.values()] }] })
    await sleep(200)
    if (n % 5 === 0) {
      await transaction.abort()
    } else {
      await transaction.commit()
      queue.splice(0, taken.length)
    }
  }
}

main().catch((e) => {
  console.error(e)
  process.exit(1)
})
