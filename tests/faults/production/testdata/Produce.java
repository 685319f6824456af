import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.util.Base64;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Produces the records of standard input. producer_test.go describes the lines. */
public class Produce {
    public static void main(String[] args) throws Exception {
        var results = System.out;
        System.setOut(System.err); // The client's log must not mix with the results.
        var settings = new Properties();
        settings.load(new FileReader(args[0]));
        settings.put("batch.size", "524288");
        var input = new BufferedReader(new InputStreamReader(System.in));
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (String line; (line = input.readLine()) != null; ) {
                String[] fields = line.split(" ");
                String number = fields[0];
                byte[] value = Base64.getDecoder().decode(fields[3]);
                producer.send(new ProducerRecord<>(fields[1], Integer.valueOf(fields[2]), null, value),
                    (written, error) -> results.println(number + " " + (error == null ? written.offset() : error)));
            }
        }
    }
}
