# The image for development and tests, which runs what was written for Kafka's images. Build it beside its layer:
#
#     docker build -t holdfast:{{.Version}}-compat -f {{.Name}}_compat.Dockerfile .
FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates curl netcat-openbsd && rm -rf /var/lib/apt/lists/*
RUN useradd --uid {{.User}} --no-create-home --shell /bin/bash appuser
ARG TARGETARCH
ADD {{.Name}}_compat_${TARGETARCH}.tgz /
LABEL org.opencontainers.image.title=holdfast-compat org.opencontainers.image.version={{.Version}}
LABEL org.opencontainers.image.revision={{.Commit}}
ENV KAFKA_HOME=/opt/kafka
USER {{.User}}:{{.User}}
WORKDIR /home/appuser
EXPOSE 9092 9644
CMD ["/etc/kafka/docker/run"]
