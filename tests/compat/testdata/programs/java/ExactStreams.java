import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/** Copies a topic with exactly_once_v2. It computes each value from a count in its store, so a count that is wrong shows. */
public class ExactStreams {
    public static void main(String[] args) {
        long keys = Long.parseLong(System.getenv("KEYS"));
        StreamsBuilder b = new StreamsBuilder();
        b.<String, String>stream(Place.IN).repartition().groupByKey().count().toStream()
                .mapValues((key, count) -> String.valueOf((count - 1) * keys + Long.parseLong(key))).to(Place.OUT);
        KafkaStreams s = new KafkaStreams(b.build(), Place.properties("application.id", Place.NAME, "bootstrap.servers", Place.ADDR,
                "processing.guarantee", "exactly_once_v2", "state.dir", Place.DIR + "/streams", "group.instance.id", Place.NAME,
                "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class, "commit.interval.ms", 500,
                "statestore.cache.max.bytes", 0));
        s.setStateListener((now, before) -> {
            if (now == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
        });
        Runtime.getRuntime().addShutdownHook(new Thread(s::close));
        s.start();
    }
}
