import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/** Writes the latest value of each key, through a repartition topic and a store. Apart from exactly_once_v2, it has the default settings. */
public class Latest {
    public static void main(String[] args) {
        StreamsBuilder b = new StreamsBuilder();
        b.<String, String>stream(Place.IN).repartition().groupByKey().reduce((old, now) -> now).toStream().to(Place.OUT);
        KafkaStreams s = new KafkaStreams(b.build(), Place.properties("application.id", Place.NAME, "bootstrap.servers", Place.ADDR,
                "processing.guarantee", "exactly_once_v2", "state.dir", Place.DIR + "/state",
                "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class));
        s.setStateListener((now, before) -> {
            if (now == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
        });
        Runtime.getRuntime().addShutdownHook(new Thread(s::close));
        s.start();
    }
}
