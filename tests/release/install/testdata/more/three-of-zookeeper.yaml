# Three brokers that shared a ZooKeeper. The secret and the addresses were added.
x-program: {host: "localhost:29091", network: "kafka-2:19092", brokers: 3}
x-common: &common
  HOLDFAST_BROKER_SECRET: ${HOLDFAST_SECRET}
  HOLDFAST_BOOTSTRAP: kafka-1:19091,kafka-2:19092,kafka-3:19093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
  KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
  KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
services:
  kafka-1:
    image: compat
    ports: ["29091:29091"]
    volumes: ["kafka-1:/var/lib/kafka/data"]
    environment:
      <<: *common
      KAFKA_BROKER_ID: 1
      KAFKA_LISTENERS: INSIDE://:19091,OUTSIDE://:29091
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-1:19091,OUTSIDE://localhost:29091
  kafka-2:
    image: compat
    ports: ["29092:29092"]
    volumes: ["kafka-2:/var/lib/kafka/data"]
    environment:
      <<: *common
      KAFKA_BROKER_ID: 2
      KAFKA_LISTENERS: INSIDE://:19092,OUTSIDE://:29092
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-2:19092,OUTSIDE://localhost:29092
  kafka-3:
    image: compat
    ports: ["29093:29093"]
    volumes: ["kafka-3:/var/lib/kafka/data"]
    environment:
      <<: *common
      KAFKA_BROKER_ID: 3
      KAFKA_LISTENERS: INSIDE://:19093,OUTSIDE://:29093
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-3:19093,OUTSIDE://localhost:29093
volumes:
  kafka-1:
  kafka-2:
  kafka-3:
