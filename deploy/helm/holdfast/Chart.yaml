apiVersion: v2
name: holdfast
description: A Kafka-compatible log broker that never loses an acknowledged write
type: application
# The version of the chart, and of Holdfast: they are released together.
version: 0.9.0
appVersion: "0.9.0"
# A broker takes its id from the index of its pod.
kubeVersion: ">=1.28.0-0"
