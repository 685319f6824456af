import org.apache.kafka.connect.cli.ConnectDistributed;

/** Copies a topic with an exactly-once source of Kafka Connect: MirrorMaker's connector, from the cluster to itself. */
public class ExactSource {
    public static void main(String[] args) throws Exception {
        new ConnectDistributed().startConnect(Place.settings("bootstrap.servers", Place.ADDR, "group.id", Place.NAME, "listeners", Chain.REST,
                "exactly.once.source.support", "enabled", "scheduled.rebalance.max.delay.ms", "0", "plugin.discovery", "service_load",
                "config.storage.topic", Place.NAME + "-configs", "offset.storage.topic", Place.NAME + "-offsets", "status.storage.topic", Place.NAME + "-status",
                "config.storage.replication.factor", "-1", "offset.storage.replication.factor", "-1", "status.storage.replication.factor", "-1",
                "offset.storage.partitions", "3", "status.storage.partitions", "2",
                "key.converter", "org.apache.kafka.connect.converters.ByteArrayConverter", "value.converter", "org.apache.kafka.connect.converters.ByteArrayConverter"));
        Chain.put("source", """
                {"connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector", "topics": "%s", "tasks.max": "2",
                 "exactly.once.support": "required", "transaction.boundary": "interval", "transaction.boundary.interval.ms": "500",
                 "source.cluster.alias": "source", "source.cluster.bootstrap.servers": "%2$s", "source.consumer.isolation.level": "read_committed",
                 "target.cluster.alias": "target", "target.cluster.bootstrap.servers": "%2$s", "replication.factor": "-1",
                 "emit.offset-syncs.enabled": "false", "sync.topic.acls.enabled": "false", "sync.topic.configs.enabled": "false"}
                """.formatted(Place.IN, Place.ADDR));
    }
}
