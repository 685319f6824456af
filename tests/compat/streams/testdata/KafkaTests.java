import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import kafka.api.PlaintextAdminIntegrationTest;
import kafka.server.KafkaBroker;
import kafka.server.KafkaConfig;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.test.ClusterInstance;
import org.apache.kafka.common.test.api.ClusterConfig;
import org.apache.kafka.common.test.api.ClusterConfigProperty;
import org.apache.kafka.common.test.api.ClusterTest;
import org.apache.kafka.common.test.api.ClusterTestDefaults;
import org.apache.kafka.coordinator.group.GroupCoordinator;
import org.apache.kafka.metadata.LeaderAndIsr;
import org.apache.kafka.metadata.MetadataCache;

/**
 * Runs Apache Kafka's compiled test classes, which its arguments name, against a broker that the caller starts.
 * It prints one request on each line, and reads a line in reply:
 *
 *   test NAME KEY=VALUE...  start an empty broker with these settings, and reply with its address, or with nothing to skip the test
 *   stop, start             stop the broker, or start it again
 *   end FAILURE             the test has ended; FAILURE is its line and its exception, or empty if it has passed
 *   done                    there are no more tests
 */
public class KafkaTests {
    // The tests replace System.out to capture what a tool prints.
    static final PrintStream REQUESTS = System.out;
    static final BufferedReader REPLIES = new BufferedReader(new InputStreamReader(System.in));

    static String ask(String request) throws Exception {
        REQUESTS.println(request.replace('\n', ' '));
        return REPLIES.readLine();
    }

    public static void main(String[] classes) throws Exception {
        System.setOut(System.err);
        for (String name : classes) {
            Method[] methods = Class.forName(name).getDeclaredMethods();
            Arrays.sort(methods, Comparator.comparing(Method::getName));
            for (Method method : methods) {
                if (method.isAnnotationPresent(ClusterTest.class)) runClusterTest(method);
                else if (name.equals(PlaintextAdminIntegrationTest.class.getName())) runAdminTest(method);
            }
        }
        REQUESTS.println("done");
        Runtime.getRuntime().halt(0);
    }

    interface Body { void run(String addr) throws Exception; }

    static void run(Method test, Map<String, String> settings, Body body) throws Exception {
        StringBuilder request = new StringBuilder("test " + test.getDeclaringClass().getSimpleName() + "." + test.getName());
        settings.forEach((key, value) -> request.append(" " + key + "=" + value));
        String addr = ask(request.toString()), failure = "";
        if (addr.isEmpty()) return;
        try {
            body.run(addr);
        } catch (InvocationTargetException e) {
            e.getCause().printStackTrace();
            int line = Arrays.stream(e.getCause().getStackTrace()).filter(frame -> frame.getMethodName().equals(test.getName()))
                    .mapToInt(StackTraceElement::getLineNumber).findFirst().orElse(0);
            failure = line + ": " + e.getCause();
        }
        ask("end " + failure);
    }

    static void runClusterTest(Method test) throws Exception {
        Class<?> suite = test.getDeclaringClass();
        Map<String, String> settings = new TreeMap<>();
        for (ClusterConfigProperty p : suite.getAnnotation(ClusterTestDefaults.class).serverProperties()) settings.put(p.key(), p.value());
        for (ClusterConfigProperty p : test.getAnnotation(ClusterTest.class).serverProperties()) settings.put(p.key(), p.value());
        run(test, settings, addr -> {
            try (Admin admin = Admin.create(Map.of("bootstrap.servers", addr))) {
                ClusterInstance cluster = cluster(addr, admin, settings);
                if (test.getParameterCount() == 1) test.invoke(suite.getConstructor().newInstance(), cluster);
                else test.invoke(suite.getConstructor(ClusterInstance.class).newInstance(cluster));
            }
        });
    }

    /** Runs a test of streams groups among those of the admin client, without the setup that would start Kafka's brokers. */
    static void runAdminTest(Method test) throws Exception {
        if (!test.getName().matches("test.*StreamsGroup.*")) return;
        run(test, Map.of("offsets.topic.num.partitions", "1"), addr -> {
            var suite = new PlaintextAdminIntegrationTest() {
                @Override public String bootstrapServers(ListenerName listener) { return addr; }
            };
            suite.producerConfig().put("bootstrap.servers", addr);
            test.invoke(suite);
        });
    }

    interface Call { Object with(Object[] args) throws Exception; }

    /** Implements an interface with the given calls and its own default methods. Any other call fails the test. */
    static <T> T implement(Class<T> type, Map<String, Call> calls) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (self, method, args) -> {
            if (calls.containsKey(method.getName())) return calls.get(method.getName()).with(args);
            if (method.isDefault()) return InvocationHandler.invokeDefault(self, method, args);
            throw new UnsupportedOperationException("the test needs Kafka's internals: " + method);
        }));
    }

    static ClusterInstance cluster(String addr, Admin admin, Map<String, String> settings) {
        return implement(ClusterInstance.class, Map.of(
                "bootstrapServers", args -> addr,
                "brokerBoundPorts", args -> List.of(Integer.valueOf(addr.split(":")[1])),
                "brokers", args -> Map.of(1, broker(admin, settings)),
                "controllers", args -> Map.of(),
                "config", args -> ClusterConfig.defaultBuilder().build(),
                "setClientSslConfig", args -> args[0],
                "shutdownBroker", args -> ask("stop"),
                "startBroker", args -> ask("start")));
    }

    /** The tests ask a broker's objects whether a new topic has arrived. These objects ask the real broker instead. */
    static KafkaBroker broker(Admin admin, Map<String, String> settings) {
        Map<String, String> config = new HashMap<>(settings);
        config.putAll(Map.of("node.id", "1", "process.roles", "broker", "controller.listener.names", "CONTROLLER",
                "controller.quorum.voters", "2@127.0.0.1:0"));
        MetadataCache metadata = implement(MetadataCache.class, Map.of(
                "numPartitions", args -> leaders(admin, args[0]).map(List::size),
                "getLeaderAndIsr", args -> leaders(admin, args[0]).map(all -> all.get((int) args[1]))));
        GroupCoordinator coordinator = implement(GroupCoordinator.class, Map.of("groupMetadataTopicConfigs", args -> {
            admin.listConsumerGroupOffsets("any").all().get(); // The broker creates __consumer_offsets itself for this.
            return Map.of();
        }));
        return implement(KafkaBroker.class, Map.of("config", args -> new KafkaConfig(config, false), "isShutdown", args -> false,
                "metadataCache", args -> metadata, "groupCoordinator", args -> coordinator));
    }

    static Optional<List<LeaderAndIsr>> leaders(Admin admin, Object topic) throws InterruptedException {
        try {
            return Optional.of(admin.describeTopics(List.of((String) topic)).allTopicNames().get().get(topic).partitions().stream()
                    .map(p -> new LeaderAndIsr(p.leader().id(), List.of(p.leader().id()))).toList());
        } catch (ExecutionException e) {
            return Optional.empty();
        }
    }
}
