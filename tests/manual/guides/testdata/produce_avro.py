"""produce_avro.py FOLDER REGISTRY writes one Avro record with the administrator's files."""

import json
import sys
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

SCHEMA = '{"type": "record", "name": "Order", "fields": [{"name": "item", "type": "string"}]}'

folder = Path(sys.argv[1])
login = "root:" + (folder / "root.password").read_text().strip()
registry = SchemaRegistryClient({"url": sys.argv[2], "basic.auth.user.info": login, "ssl.ca.location": str(folder / "ca.pem")})
value = AvroSerializer(registry, SCHEMA)({"item": "tea"}, SerializationContext("avro", MessageField.VALUE))
producer = Producer(json.loads((folder / "root.librdkafka.json").read_text()))
producer.produce("avro", value)
sys.exit(producer.flush(60))
