# Three controllers and three brokers. Only the secret was added.
x-program: {host: "localhost:29094", network: "kafka-5:19095", brokers: 3}
x-common: &common
  HOLDFAST_BROKER_SECRET: ${HOLDFAST_SECRET}
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@controller-1:9093,2@controller-2:9093,3@controller-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
services:
  controller-1:
    image: compat
    volumes: ["controller-1:/var/lib/kafka/data"]
    environment:
      <<: *common
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: controller
      KAFKA_LISTENERS: CONTROLLER://:9093
  controller-2:
    image: compat
    volumes: ["controller-2:/var/lib/kafka/data"]
    environment:
      <<: *common
      KAFKA_NODE_ID: 2
      KAFKA_PROCESS_ROLES: controller
      KAFKA_LISTENERS: CONTROLLER://:9093
  controller-3:
    image: compat
    volumes: ["controller-3:/var/lib/kafka/data"]
    environment:
      <<: *common
      KAFKA_NODE_ID: 3
      KAFKA_PROCESS_ROLES: controller
      KAFKA_LISTENERS: CONTROLLER://:9093
  kafka-4:
    image: compat
    ports: ["29094:29094"]
    volumes: ["kafka-4:/var/lib/kafka/data"]
    environment:
      <<: *common
      KAFKA_NODE_ID: 4
      KAFKA_PROCESS_ROLES: broker
      KAFKA_LISTENERS: INSIDE://:19094,OUTSIDE://:29094
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-4:19094,OUTSIDE://localhost:29094
  kafka-5:
    image: compat
    ports: ["29095:29095"]
    volumes: ["kafka-5:/var/lib/kafka/data"]
    environment:
      <<: *common
      KAFKA_NODE_ID: 5
      KAFKA_PROCESS_ROLES: broker
      KAFKA_LISTENERS: INSIDE://:19095,OUTSIDE://:29095
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-5:19095,OUTSIDE://localhost:29095
  kafka-6:
    image: compat
    ports: ["29096:29096"]
    volumes: ["kafka-6:/var/lib/kafka/data"]
    environment:
      <<: *common
      KAFKA_NODE_ID: 6
      KAFKA_PROCESS_ROLES: broker
      KAFKA_LISTENERS: INSIDE://:19096,OUTSIDE://:29096
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka-6:19096,OUTSIDE://localhost:29096
volumes:
  controller-1:
  controller-2:
  controller-3:
  kafka-4:
  kafka-5:
  kafka-6:
