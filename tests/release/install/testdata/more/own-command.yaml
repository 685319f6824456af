# A command that formats and starts as a shell would, with a setting appended to a file and one overridden.
x-program: {host: "localhost:9092", topics: {events: 4}}
services:
  kafka:
    image: compat
    command:
      - sh
      - -c
      - |
        echo num.partitions=4 >> /opt/kafka/config/kraft/server.properties
        kafka-storage.sh format -t $$(kafka-storage.sh random-uuid) -c /opt/kafka/config/kraft/server.properties
        exec bin/kafka-server-start.sh config/kraft/server.properties --override advertised.listeners=PLAINTEXT://localhost:9092
    ports: ["9092:9092"]
