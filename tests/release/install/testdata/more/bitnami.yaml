# For bitnami/kafka: its prefix, its user, its volume, and a job with a loop.
x-program: {host: "localhost:9094", network: "kafka:9092", topics: {a: 2, b: 2}}
services:
  kafka:
    image: compat
    user: "1001"
    volumes: ["records:/bitnami"]
    ports: ["9094:9094"]
    environment:
      ALLOW_PLAINTEXT_LISTENER: "yes"
      KAFKA_CFG_NODE_ID: 0
      KAFKA_CFG_PROCESS_ROLES: controller,broker
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 0@kafka:9093
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CFG_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093,OUTSIDE://:9094
      KAFKA_CFG_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092,OUTSIDE://localhost:9094
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,OUTSIDE:PLAINTEXT,PLAINTEXT:PLAINTEXT
    healthcheck:
      test: ["CMD", "bash", "-c", "</dev/tcp/localhost/9093 && nc -z localhost 9092"]
  topics:
    image: compat
    restart: "no"
    depends_on: [kafka]
    entrypoint: ["/bin/bash", "-ec"]
    command:
      - |
        for topic in a b; do
          /opt/bitnami/kafka/bin/kafka-topics.sh --bootstrap-server kafka:9092 --create --topic $$topic --partitions 2
        done
        kafka-topics.sh --bootstrap-server kafka:9092 --list | grep -x b
volumes:
  records:
