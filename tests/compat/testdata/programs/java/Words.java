import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/** Counts words with Kafka Streams. It has no record cache, so every update goes to the changelog. */
public class Words extends ContextualProcessor<String, String, String, String> {
    @Override public void process(Record<String, String> r) {
        KeyValueStore<String, Long> counts = context().getStateStore("counts");
        Long stored = counts.get(r.key());
        long count = stored == null ? 0 : stored;
        switch (r.value()) {
            case "+" -> counts.put(r.key(), count + 1);
            case "-" -> counts.delete(r.key());
            default -> context().forward(r.withValue(r.value() + " " + count));
        }
    }

    public static void main(String[] args) {
        Topology t = new Topology().addSource("in", Place.IN).addProcessor("count", Words::new, "in").addSink("out", Place.OUT, "count")
                .addStateStore(Stores.keyValueStoreBuilder(Stores.persistentKeyValueStore("counts"), Serdes.String(), Serdes.Long()), "count");
        KafkaStreams s = new KafkaStreams(t, Place.properties("application.id", Place.NAME, "bootstrap.servers", Place.ADDR, "state.dir", Place.DIR + "/state",
                "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class, "commit.interval.ms", 500, "statestore.cache.max.bytes", 0,
                "auto.offset.reset", "earliest"));
        AtomicLong restored = new AtomicLong();
        s.setGlobalStateRestoreListener(new StateRestoreListener() {
            @Override public void onRestoreStart(TopicPartition p, String store, long from, long to) {}
            @Override public void onBatchRestored(TopicPartition p, String store, long end, long records) { restored.addAndGet(records); }
            @Override public void onRestoreEnd(TopicPartition p, String store, long records) {}
        });
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            System.out.printf("restored %d records from %d bytes%n", restored.get(), bytesRestored(s));
            // Otherwise the next start waits until the session of this one has ended.
            s.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        }));
        s.start();
    }

    /** All that the consumer which restores has got from the network. */
    static long bytesRestored(KafkaStreams s) {
        return s.metrics().values().stream()
                .filter(m -> m.metricName().name().equals("incoming-byte-total") && m.metricName().group().equals("consumer-metrics"))
                .filter(m -> m.metricName().tags().get("client-id").contains("restore"))
                .mapToLong(m -> ((Number) m.metricValue()).longValue()).sum();
    }
}
