import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Copies a topic with Flink's exactly-once sink, from the last checkpoint in DIR on. The argument says how the sink names its transactions. */
public class Job {
    static final String ADDR = System.getenv("ADDR"), NAME = System.getenv("NAME");
    static final long KEYS = Long.parseLong(System.getenv("KEYS"));

    public static void main(String[] args) throws Exception {
        Path checkpoints = Files.createDirectories(Path.of(System.getenv("DIR"), "checkpoints"));
        Configuration c = Configuration.fromMap(Map.of("execution.checkpointing.interval", "1s", "execution.checkpointing.dir", checkpoints.toUri().toString(),
                "execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION", "restart-strategy.type", "none",
                "rest.bind-address", "127.0.0.1", "jobmanager.bind-host", "127.0.0.1", "taskmanager.bind-host", "127.0.0.1", "io.tmp.dirs", System.getenv("DIR")));
        String interval = System.getenv("CHECKPOINT_INTERVAL");
        if (interval != null) {
            c.setString("execution.checkpointing.interval", interval);
            c.removeKey("restart-strategy.type");
        }
        last(checkpoints).ifPresent(path -> {
            c.setString("execution.state-recovery.path", path.toUri().toString());
            System.out.println("restoring a checkpoint: " + path);
        });
        StreamExecutionEnvironment env = StreamExecutionEnvironment.createLocalEnvironment(2, c);
        KafkaSource<String> source = KafkaSource.<String>builder().setBootstrapServers(ADDR).setTopics(System.getenv("IN")).setGroupId(NAME)
                .setValueOnlyDeserializer(new SimpleStringSchema()).build();
        KafkaRecordSerializationSchema<String> records = KafkaRecordSerializationSchema.<String>builder().setTopic(System.getenv("OUT"))
                .setKeySerializationSchema((String value) -> String.valueOf(Long.parseLong(value) % KEYS).getBytes(StandardCharsets.UTF_8))
                .setValueSerializationSchema(new SimpleStringSchema()).build();
        env.fromSource(source, WatermarkStrategy.noWatermarks(), "in").uid("in")
                .sinkTo(KafkaSink.<String>builder().setBootstrapServers(ADDR).setRecordSerializer(records).setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
                        .setTransactionalIdPrefix(NAME).setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(args[0]))
                        .setProperty("transaction.timeout.ms", "900000").build()).uid("out");
        env.execute(NAME);
    }

    /** The directory chk-N with the highest N that is complete. */
    static Optional<Path> last(Path checkpoints) throws IOException {
        try (var files = Files.walk(checkpoints)) {
            return files.filter(f -> f.endsWith("_metadata")).map(Path::getParent)
                    .max(Comparator.comparingLong(dir -> Long.parseLong(dir.getFileName().toString().substring("chk-".length()))));
        }
    }
}
