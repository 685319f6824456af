import java.io.FileReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes and reads numbered records until a file appears. The arguments are PROPERTIES BROKERS TOPIC STOP-FILE. */
public class WriteAndRead {
    public static void main(String[] args) throws Exception {
        Properties properties = new Properties();
        properties.load(new FileReader(args[0]));
        properties.put("bootstrap.servers", args[1]);
        properties.put("auto.offset.reset", "earliest");
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
             var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(new TopicPartition(args[2], 0)));
            int written = 0, read = 0;
            while (!Files.exists(Path.of(args[3]))) {
                producer.send(new ProducerRecord<>(args[2], String.valueOf(written++))).get();
                while (read < written) {
                    for (var record : consumer.poll(Duration.ofSeconds(1))) {
                        if (Integer.parseInt(record.value()) != read++) {
                            throw new IllegalStateException("unexpected " + record);
                        }
                    }
                }
                Thread.sleep(100);
            }
            System.out.println("wrote and read " + read + " records");
        }
    }
}
