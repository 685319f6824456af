import java.util.HashMap;
import java.util.List;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.*;
import org.springframework.kafka.transaction.KafkaTransactionManager;

/** Copies a topic with a listener of Spring whose container runs the transactions, in a group of the new protocol. */
@Configuration
@EnableKafka
public class ExactSpring {
    public static void main(String[] args) { new AnnotationConfigApplicationContext(ExactSpring.class).registerShutdownHook(); }

    @Bean ProducerFactory<String, String> producers() {
        return new DefaultKafkaProducerFactory<>(new HashMap<>(Place.settings("bootstrap.servers", Place.ADDR, "transactional.id", Place.NAME + "-",
                "transaction.timeout.ms", "20000")), new StringSerializer(), new StringSerializer());
    }

    @Bean ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory(ProducerFactory<String, String> producers) {
        var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
        factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(new HashMap<>(Place.settings("bootstrap.servers", Place.ADDR, "group.protocol", "consumer",
                "auto.offset.reset", "earliest", "isolation.level", "read_committed")), new StringDeserializer(), new StringDeserializer()));
        factory.setBatchListener(true);
        factory.getContainerProperties().setKafkaAwareTransactionManager(new KafkaTransactionManager<>(producers));
        return factory;
    }

    @Bean Copy copy(ProducerFactory<String, String> producers) { return new Copy(new KafkaTemplate<>(producers)); }

    public static class Copy {
        private final KafkaTemplate<String, String> template;
        private int calls;

        Copy(KafkaTemplate<String, String> template) { this.template = template; }

        @KafkaListener(topics = "#{systemEnvironment['IN']}", groupId = "#{systemEnvironment['NAME']}")
        public void take(List<ConsumerRecord<String, String>> records) throws InterruptedException {
            for (var record : records) template.send(Place.OUT, record.key(), record.value());
            template.flush();
            Thread.sleep(200);
            if (++calls % 5 == 0) throw new IllegalStateException("every fifth transaction is rolled back");
        }
    }
}
