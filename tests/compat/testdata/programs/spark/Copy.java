import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

/** Copies a topic with Spark's Structured Streaming, in one micro-batch every 20 seconds. */
public class Copy {
    static final String ADDR = System.getenv("ADDR"), DIR = System.getenv("DIR");

    public static void main(String[] args) throws Exception {
        SparkSession spark = SparkSession.builder().master("local[1]").appName(System.getenv("NAME")).config("spark.ui.enabled", false)
                .config("spark.driver.host", "127.0.0.1").config("spark.driver.bindAddress", "127.0.0.1").config("spark.local.dir", DIR)
                .config("spark.sql.warehouse.dir", DIR + "/warehouse").config("spark.log.level", "WARN").getOrCreate();
        spark.readStream().format("kafka").option("kafka.bootstrap.servers", ADDR).option("subscribe", System.getenv("IN")).load()
                .select("key", "value")
                .writeStream().format("kafka").option("kafka.bootstrap.servers", ADDR).option("topic", System.getenv("OUT"))
                .option("checkpointLocation", DIR + "/checkpoints").trigger(Trigger.ProcessingTime("20 seconds")).start().awaitTermination();
    }
}
