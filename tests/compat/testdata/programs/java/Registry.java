import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Reads a topic from its first offset to its end, as a schema registry does when it starts, and prints the table. */
public class Registry {
    public static void main(String[] args) {
        Map<String, String> table = new TreeMap<>();
        try (var c = new KafkaConsumer<>(Place.properties("bootstrap.servers", Place.ADDR, "auto.offset.reset", "none"), new StringDeserializer(), new StringDeserializer())) {
            List<TopicPartition> all = c.partitionsFor(Place.IN).stream().map(p -> new TopicPartition(p.topic(), p.partition())).toList();
            c.assign(all);
            c.seekToBeginning(all);
            // Some registries wait for their position, and others for a record, to reach the end. This one waits for both.
            Map<TopicPartition, Long> ends = c.endOffsets(all), seen = new java.util.HashMap<>();
            while (all.stream().anyMatch(p -> c.position(p) < ends.get(p) || seen.getOrDefault(p, 0L) < ends.get(p))) {
                for (ConsumerRecord<String, String> r : c.poll(Duration.ofMillis(200))) {
                    seen.put(new TopicPartition(r.topic(), r.partition()), r.offset() + 1);
                    table.compute(r.key(), (key, old) -> r.value());
                }
            }
        }
        table.forEach((key, value) -> System.out.println(key + " " + value));
    }
}
