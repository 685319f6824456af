# Three brokers on one machine, to try Holdfast with containers. `make dist` makes the image;
# docs/guide/containers.md says how to copy it to your registry.
#
#   echo "HOLDFAST_SECRET=$(openssl rand -hex 32)" > deploy/.env
#   echo "HOLDFAST_IMAGE=REGISTRY/holdfast:VERSION" >> deploy/.env
#   docker compose -f deploy/compose.yaml up --wait
#
# Programs on this machine connect to localhost:9092, localhost:9093 and localhost:9094, other
# containers of this project to broker-1:19092, broker-2:19092 and broker-3:19092.
name: holdfast

x-broker: &broker
  image: ${HOLDFAST_IMAGE:-holdfast:0.9.0}
  restart: unless-stopped
  # A broker hands its partitions over before it ends.
  stop_grace_period: 90s
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test: ["CMD", "/usr/bin/holdfast", "cluster", "info", "-b", "127.0.0.1:19092"]
    interval: 10s
    timeout: 10s
    start_period: 60s
    start_interval: 1s
  secrets:
    - source: broker
      target: /run/secrets/broker.secret
      uid: "65532"
      gid: "65532"
      mode: 0400

x-settings: &settings
  HOLDFAST_BOOTSTRAP: broker-1:19092,broker-2:19092,broker-3:19092
  HOLDFAST_BROKER_SECRET_FILE: /run/secrets/broker.secret
  # Tells `holdfast doctor` that the three containers share a machine.
  HOLDFAST_MACHINE_NAME: compose
  HOLDFAST_LOG_DIRS: /var/lib/holdfast
  HOLDFAST_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
  HOLDFAST_INTER_BROKER_LISTENER_NAME: INSIDE
  # The console, at http://localhost:9644/, is as open as the ports for clients. Remove this line
  # before you publish that port further or put a proxy before it: `holdfast console` then prints a link.
  HOLDFAST_ADMIN_CONSOLE: all

services:
  broker-1:
    <<: *broker
    hostname: broker-1
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:9644:9644"]
    volumes: ["broker-1:/var/lib/holdfast"]
    environment:
      <<: *settings
      HOLDFAST_NODE_ID: 1
      HOLDFAST_LISTENERS: INSIDE://:19092,OUTSIDE://:9092
      HOLDFAST_ADVERTISED_LISTENERS: INSIDE://broker-1:19092,OUTSIDE://localhost:9092

  broker-2:
    <<: *broker
    hostname: broker-2
    ports: ["127.0.0.1:9093:9093", "127.0.0.1:9645:9644"]
    volumes: ["broker-2:/var/lib/holdfast"]
    environment:
      <<: *settings
      HOLDFAST_NODE_ID: 2
      HOLDFAST_LISTENERS: INSIDE://:19092,OUTSIDE://:9093
      HOLDFAST_ADVERTISED_LISTENERS: INSIDE://broker-2:19092,OUTSIDE://localhost:9093

  broker-3:
    <<: *broker
    hostname: broker-3
    ports: ["127.0.0.1:9094:9094", "127.0.0.1:9646:9644"]
    volumes: ["broker-3:/var/lib/holdfast"]
    environment:
      <<: *settings
      HOLDFAST_NODE_ID: 3
      HOLDFAST_LISTENERS: INSIDE://:19092,OUTSIDE://:9094
      HOLDFAST_ADVERTISED_LISTENERS: INSIDE://broker-3:19092,OUTSIDE://localhost:9094

volumes:
  broker-1:
  broker-2:
  broker-3:

secrets:
  broker:
    environment: HOLDFAST_SECRET
