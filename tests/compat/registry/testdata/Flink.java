import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.flink.avro.shaded.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.avro.shaded.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.avro.shaded.org.apache.avro.Schema;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericDatumReader;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericRecord;
import org.apache.flink.avro.shaded.org.apache.avro.io.DecoderFactory;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroDeserializationSchema;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroSerializationSchema;

/** Does the jobs of package registry with Flink's format avro-confluent. */
public class Flink {
    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        List<Map<String, Object>> results = new ArrayList<>();
        for (JsonNode job : json.readTree(System.in)) {
            try {
                results.add(run(job));
            } catch (Exception e) {
                results.add(Map.of("Error", e + ": " + e.getCause()));
            }
        }
        json.writeValue(System.out, results);
    }

    static Map<String, Object> run(JsonNode job) throws Exception {
        Schema schema = new Schema.Parser().parse(job.get("Whole").asText());
        String url = job.get("Registry").asText();
        if (job.hasNonNull("Payload")) {
            byte[] payload = job.get("Payload").binaryValue();
            return Map.of("Value", ConfluentRegistryAvroDeserializationSchema.forGeneric(schema, url).deserialize(payload).toString());
        }
        GenericRecord value = new GenericDatumReader<GenericRecord>(schema)
            .read(null, DecoderFactory.get().jsonDecoder(schema, job.get("Value").asText()));
        String subject = job.get("Topic").asText() + "-value";
        return Map.of("Payload", ConfluentRegistryAvroSerializationSchema.forGeneric(subject, schema, url).serialize(value));
    }
}
