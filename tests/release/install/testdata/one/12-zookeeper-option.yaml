# For cp-kafka 5: the job creates its topic through ZooKeeper, which Kafka 3 removed.
x-program: {fails: zookeeper is not a recognized option}
services:
  zookeeper:
    image: confluentinc/cp-zookeeper
    environment: {ZOOKEEPER_CLIENT_PORT: 2181}
  kafka:
    image: compat
    ports: ["9092:9092"]
    depends_on: [zookeeper]
    environment:
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_ADVERTISED_HOST_NAME: kafka
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka:29092,OUTSIDE://localhost:9092
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
  topics:
    image: compat
    restart: on-failure
    depends_on: [kafka]
    command: >
      bash -c 'cub kafka-ready -b kafka:29092 1 20 &&
      kafka-topics --zookeeper zookeeper:2181 --create --if-not-exists --topic pages --partitions 3 --replication-factor 1'
