import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.tools.TransactionalMessageCopier;

/** Runs Apache Kafka's copier again and again: each run ends when it has copied what was there at its start. */
public class Again {
    public static void main(String[] args) {
        Exit.setShutdownHookAdder((name, hook) -> {});
        Exit.setExitProcedure((status, message) -> {
            if (status != 0) System.exit(status);
        });
        String name = System.getenv("NAME");
        while (true) {
            TransactionalMessageCopier.main(new String[] {"--broker-list", System.getenv("ADDR"), "--input-topic", System.getenv("IN"), "--input-partition", "-1",
                    "--output-topic", System.getenv("OUT"), "--transactional-id", name, "--consumer-group", name, "--transaction-size", "16",
                    "--group-mode", "--use-group-metadata", "--enable-random-aborts"});
        }
    }
}
