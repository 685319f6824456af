# A service of a CI job, or `docker run -p 9092:9092`. The check relies on the working directory of apache/kafka.
x-program: {host: "localhost:9092"}
services:
  kafka:
    image: compat
    ports: ["9092:9092"]
    healthcheck:
      test: ./opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092 > /dev/null 2>&1
