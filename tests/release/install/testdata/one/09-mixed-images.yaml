# For cp-kafka, with a variable of wurstmeister's, and a volume that no variable names.
x-program: {host: "localhost:9092", network: "kafka:29092", topics: {offers: 1}}
services:
  zookeeper:
    image: confluentinc/cp-zookeeper
    environment: {ZOOKEEPER_CLIENT_PORT: 2181}
  kafka:
    image: compat
    ports: ["9092:9092"]
    depends_on: [zookeeper]
    volumes: ["records:/var/lib/kafka/data"]
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,INSIDE:PLAINTEXT
      KAFKA_LISTENERS: PLAINTEXT://0.0.0.0:9092,INSIDE://0.0.0.0:29092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9092,INSIDE://kafka:29092
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_CREATE_TOPICS: "offers:1:1"
volumes:
  records:
