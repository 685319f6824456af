import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Reads topics until its positions are their end offsets, and commits. readers_test.go describes the arguments and the output. */
public class Read {
    public static void main(String[] jobs) {
        CompletableFuture.allOf(Arrays.stream(jobs)
                .map(job -> CompletableFuture.runAsync(() -> read(job.split(" ")), task -> new Thread(task).start()))
                .toArray(CompletableFuture[]::new)).join();
    }

    static void read(String[] job) {
        String group = job[1];
        List<TopicPartition> partitions = Arrays.stream(job).skip(3).map(topic -> new TopicPartition(topic, 0)).toList();
        Map<String, Object> settings = Map.of("bootstrap.servers", job[0], "group.id", group, "isolation.level", job[2],
                "auto.offset.reset", "earliest", "enable.auto.commit", "false");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(partitions);
            Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
            Instant deadline = Instant.now().plusSeconds(120);
            do {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> print(group, record));
            } while (partitions.stream().anyMatch(p -> consumer.position(p) < ends.get(p)) && Instant.now().isBefore(deadline));
            consumer.commitSync();
            for (TopicPartition p : partitions) {
                System.out.println("position " + group + " " + p.topic() + " " + consumer.position(p));
            }
        }
    }

    static void print(String group, ConsumerRecord<String, String> record) {
        String content = record.key() + "," + record.value() + "," + record.timestamp();
        for (Header header : record.headers()) {
            content += "," + header.key() + "=" + new String(header.value());
        }
        System.out.println("record " + group + " " + record.topic() + " " + record.offset() + " " + content);
    }
}
