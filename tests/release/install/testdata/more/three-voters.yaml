# Three brokers that are controllers too, each with ports of its own. Only the secret was added.
x-program: {host: "localhost:29091", network: "kafka-2:19092", brokers: 3, topics: {orders: 6}}
x-common: &common
  HOLDFAST_BROKER_SECRET: ${HOLDFAST_SECRET}
  CLUSTER_ID: b2xkZmFzdC1pbi1hLWJveA
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 3
  KAFKA_CREATE_TOPICS: "orders:6:3"
services:
  kafka-1:
    image: compat
    ports: ["29091:29091"]
    volumes: ["kafka-1:/var/lib/kafka/data"]
    environment:
      <<: *common
      KAFKA_NODE_ID: 1
      KAFKA_LISTENERS: INSIDE://:19091,OUTSIDE://:29091,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-1:19091,OUTSIDE://localhost:29091
  kafka-2:
    image: compat
    ports: ["29092:29092"]
    volumes: ["kafka-2:/var/lib/kafka/data"]
    environment:
      <<: *common
      KAFKA_NODE_ID: 2
      KAFKA_LISTENERS: INSIDE://:19092,OUTSIDE://:29092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-2:19092,OUTSIDE://localhost:29092
  kafka-3:
    image: compat
    ports: ["29093:29093"]
    volumes: ["kafka-3:/var/lib/kafka/data"]
    environment:
      <<: *common
      KAFKA_NODE_ID: 3
      KAFKA_LISTENERS: INSIDE://:19093,OUTSIDE://:29093,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-3:19093,OUTSIDE://localhost:29093
volumes:
  kafka-1:
  kafka-2:
  kafka-3:
