import com.fasterxml.jackson.databind.ObjectMapper;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.connect.cli.ConnectDistributed;

/** Runs Kafka Connect with Debezium. Only the first start creates the connector: the others must find it in Connect's topics. */
public class Changes {
    static final String NAME = System.getenv("NAME"), REST = "http://127.0.0.1:" + System.getenv("PORT"), JSON = "org.apache.kafka.connect.json.JsonConverter";

    public static void main(String[] args) throws Exception {
        Map<String, String> worker = settings("bootstrap.servers", System.getenv("ADDR"), "group.id", NAME, "listeners", REST,
                "config.storage.topic", NAME + "-configs", "offset.storage.topic", NAME + "-offsets", "status.storage.topic", NAME + "-status",
                "config.storage.replication.factor", "-1", "offset.storage.replication.factor", "-1", "status.storage.replication.factor", "-1",
                "offset.storage.partitions", "3", "status.storage.partitions", "2", "offset.flush.interval.ms", "200", "plugin.discovery", "service_load",
                "scheduled.rebalance.max.delay.ms", "0",
                "key.converter", JSON, "value.converter", JSON, "key.converter.schemas.enable", "false", "value.converter.schemas.enable", "false");
        if (System.getenv("DEFAULTS") != null) {
            worker.keySet().removeIf(key -> key.endsWith(".partitions") || key.endsWith(".replication.factor") || key.endsWith(".ms"));
        }
        new ConnectDistributed().startConnect(worker);
        Path created = Path.of(System.getenv("DIR"), "created");
        if (Files.exists(created)) return;
        String config = new ObjectMapper().writeValueAsString(settings("connector.class", "io.debezium.connector.postgresql.PostgresConnector",
                "database.hostname", "127.0.0.1", "database.port", System.getenv("DATABASE_PORT"), "database.user", "test", "database.dbname", "postgres",
                "plugin.name", "pgoutput", "topic.prefix", NAME, "topic.creation.default.partitions", "2", "topic.creation.default.replication.factor", "-1",
                "topic.creation.default.cleanup.policy", "compact"));
        HttpRequest put = HttpRequest.newBuilder(URI.create(REST + "/connectors/changes/config")).header("Content-Type", "application/json")
                .PUT(HttpRequest.BodyPublishers.ofString(config)).build();
        for (int tries = 0; ; tries++) {
            HttpResponse<String> answer = HttpClient.newHttpClient().send(put, HttpResponse.BodyHandlers.ofString());
            if (answer.statusCode() < 300) break;
            if (tries == 60) throw new IllegalStateException(answer.body());
            Thread.sleep(500);
        }
        Files.createFile(created);
    }

    static Map<String, String> settings(String... pairs) {
        Map<String, String> m = new HashMap<>();
        for (int i = 0; i < pairs.length; i += 2) m.put(pairs[i], pairs[i + 1]);
        return m;
    }
}
