import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** Runs a producer, a consumer and a copier through failovers: see ../README.md. */
public class Failover {
    interface Role {
        void run(String name) throws Exception;
    }

    public static void main(String[] args) {
        supervise("producer", Failover::produce);
        supervise("consumer", Failover::consume);
        supervise("copier", Failover::copy);
    }

    static void supervise(String name, Role role) {
        Executors.newSingleThreadScheduledExecutor().scheduleWithFixedDelay(() -> {
            try {
                role.run(System.getenv("NAME") + "-" + name);
            } catch (Exception e) {
                System.out.println("failed " + name + " " + e);
            }
        }, 0, 1, TimeUnit.SECONDS);
    }

    static void report(String role, int partition, String value) {
        System.out.println(role + " " + partition + " " + value + " " + System.currentTimeMillis());
    }

    static Map<String, Object> config(Map<String, Object> own) {
        var config = new HashMap<>(own);
        config.put("bootstrap.servers", System.getenv("ADDR"));
        if (System.getenv("CA") != null) {
            config.putAll(Map.of("security.protocol", "SASL_SSL", "sasl.mechanism", "SCRAM-SHA-512",
                "ssl.truststore.type", "PEM", "ssl.truststore.location", System.getenv("CA"),
                "sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"app\" password=\""
                    + System.getenv("PASSWORD") + "\";"));
        }
        return config;
    }

    static Producer<String, String> producer(Map<String, Object> own) {
        return new KafkaProducer<>(config(own), new StringSerializer(), new StringSerializer());
    }

    static Consumer<String, String> consumer(String group, Map<String, Object> own) {
        var config = config(own);
        config.putAll(Map.of("group.id", group, "auto.offset.reset", "earliest"));
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("app-source"));
        return consumer;
    }

    static void produce(String name) throws Exception {
        try (var producer = producer(Map.of())) {
            while (true) {
                String value = Long.toString(System.currentTimeMillis());
                for (int partition = 0; partition < 3; partition++) {
                    producer.send(new ProducerRecord<>(name, partition, null, value)).get();
                    report("producer", partition, value);
                }
                Thread.sleep(1000);
            }
        }
    }

    static void consume(String name) {
        try (var consumer = consumer(name, Map.of("client.rack", "rack-2"))) {
            while (true) {
                consumer.poll(Duration.ofSeconds(1)).forEach(r -> report("consumer", r.partition(), r.value()));
            }
        }
    }

    static void copy(String name) throws InterruptedException {
        try (var producer = producer(Map.of("transactional.id", name));
             var consumer = consumer(name, Map.of("enable.auto.commit", false, "isolation.level", "read_committed"))) {
            producer.initTransactions();
            while (true) {
                var records = consumer.poll(Duration.ofSeconds(1));
                if (records.isEmpty()) {
                    continue;
                }
                producer.beginTransaction();
                records.forEach(r -> producer.send(new ProducerRecord<>(name, r.partition(), null, r.value())));
                producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                producer.commitTransaction();
                records.forEach(r -> report("copier", r.partition(), r.value()));
                Thread.sleep(1000);
            }
        }
    }
}
