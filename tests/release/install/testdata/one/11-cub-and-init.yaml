# For cp-kafka: cub as the health check, and a job that creates topics.
x-program: {host: "localhost:9092", network: "kafka:29092", topics: {articles: 3, scores: 3}}
services:
  zookeeper:
    image: confluentinc/cp-zookeeper
    environment: {ZOOKEEPER_CLIENT_PORT: 2181}
  kafka:
    image: compat
    ports: ["9092:9092"]
    depends_on: [zookeeper]
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
      KAFKA_LISTENERS: INSIDE://:29092,OUTSIDE://:9092
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka:29092,OUTSIDE://localhost:9092
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_NUM_PARTITIONS: 3
    healthcheck:
      test: ["CMD", "cub", "kafka-ready", "1", "30", "-b", "localhost:9092"]
  topics:
    image: compat
    restart: "no"
    depends_on: {kafka: {condition: service_healthy}}
    command: >
      bash -c "kafka-topics --bootstrap-server kafka:29092 --create --if-not-exists --topic articles --partitions 3 --replication-factor 1
      && kafka-topics --bootstrap-server kafka:29092 --create --if-not-exists --topic scores --partitions 3 --replication-factor 1"
