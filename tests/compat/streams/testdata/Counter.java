import com.sun.net.httpserver.HttpServer;
import java.io.FileReader;
import java.net.InetSocketAddress;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.CloseOptions.GroupMembershipOperation;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyQueryMetadata;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Joined;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.processor.api.FixedKeyProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyProcessorContext;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;
import org.apache.kafka.streams.state.HostInfo;
import org.apache.kafka.streams.state.QueryableStoreTypes;

/**
 * Repartitions words, joins them with the table of known words, and writes every count. Its argument is a properties file.
 * It prints "active TASK" whenever it starts to run a task, and answers GET /WORD at its application.server.
 */
public class Counter {
    public static void main(String[] args) throws Exception {
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("shop.words").processValues(Announce::new).selectKey((key, word) -> word)
                .join(builder.<String, String>table("shop.known", Materialized.as("known")), (word, known) -> known, Joined.as("words"))
                .processValues(Announce::new).groupByKey().count(Materialized.as("counts"))
                .toStream().mapValues(count -> Long.toString(count)).to("shop.counts");
        Properties settings = new Properties();
        settings.put("application.id", "shop.count");
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("num.stream.threads", 2);
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        settings.put("statestore.cache.max.bytes", 0);
        settings.put("commit.interval.ms", 500);
        settings.put("repartition.purge.interval.ms", 5000);
        settings.load(new FileReader(args[0]));

        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setStateListener((now, before) -> {
            if (now == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
        });
        var onClose = settings.containsKey("group.instance.id")
                ? GroupMembershipOperation.REMAIN_IN_GROUP : GroupMembershipOperation.LEAVE_GROUP;
        Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(CloseOptions.groupMembershipOperation(onClose))));
        streams.start();
        serve(streams, HostInfo.buildFromEndpoint(settings.getProperty("application.server")));
    }

    static void serve(KafkaStreams streams, HostInfo self) throws Exception {
        HttpServer server = HttpServer.create(new InetSocketAddress(self.host(), self.port()), 0);
        server.createContext("/", exchange -> {
            String answer;
            try {
                answer = query(streams, exchange.getRequestURI().getPath().substring(1));
            } catch (RuntimeException e) {
                answer = e.toString();
            }
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write(answer.getBytes());
            exchange.close();
        });
        server.start();
    }

    /** Returns the ports of the word's active host and of its standby hosts, and its count in this process's active stores. */
    static String query(KafkaStreams streams, String word) {
        KeyQueryMetadata hosts = streams.queryMetadataForKey("counts", word, new StringSerializer());
        Object count = streams.store(StoreQueryParameters.fromNameAndType("counts", QueryableStoreTypes.keyValueStore())).get(word);
        return "{\"active\": %d, \"standbys\": %s, \"count\": %s}"
                .formatted(hosts.activeHost().port(), hosts.standbyHosts().stream().map(HostInfo::port).toList(), count);
    }

    static class Announce implements FixedKeyProcessor<String, String, String> {
        private FixedKeyProcessorContext<String, String> context;

        @Override public void init(FixedKeyProcessorContext<String, String> context) {
            this.context = context;
            System.out.println("active " + context.taskId());
        }

        @Override public void process(FixedKeyRecord<String, String> record) {
            context.forward(record);
        }
    }
}
