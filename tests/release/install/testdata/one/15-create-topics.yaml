# For wurstmeister/kafka: an address, a topic with dots, and the socket of the engine.
x-program: {host: "localhost:9092", topics: {shop.orders.placed: 1}}
services:
  zookeeper:
    image: confluentinc/cp-zookeeper
    environment: {ZOOKEEPER_CLIENT_PORT: 2181}
  kafka:
    image: compat
    volumes: ["/var/run/docker.sock:/var/run/docker.sock"]
    ports: ["9092:9092"]
    depends_on: [zookeeper]
    environment:
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_HOST_NAME: 127.0.0.1
      KAFKA_CREATE_TOPICS: "shop.orders.placed:1:1"
