import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.StringJoiner;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.apache.kafka.common.utils.internals.PrimitiveRef;
import org.apache.kafka.storage.internals.log.AppendOrigin;
import org.apache.kafka.storage.internals.log.LogValidator;

/**
 * Answers each line of standard input with one line.
 *
 * <p>"build CODEC BYTES LOGS" builds batches of at least that uncompressed size, and prints them in Base64.
 * "validate CODEC COMPACT APPEND_TIME NANOS" validates those batches as a broker does for a topic with these settings,
 * for that much CPU time, and prints the nanoseconds for one batch.
 */
public class Validate {
    // The input must be too long for the processor's branch predictor to learn it.
    static final int TOTAL_BYTES = 2 << 20;
    static final String[] STATES = {"open", "paid", "sent"};
    static final TopicPartition PARTITION = new TopicPartition("orders", 0);
    static final BufferSupplier BUFFERS = BufferSupplier.create();
    static final LogValidator.MetricsRecorder NO_METRICS = (LogValidator.MetricsRecorder) Proxy.newProxyInstance(
        Validate.class.getClassLoader(), new Class<?>[] {LogValidator.MetricsRecorder.class}, (proxy, method, args) -> null);
    static final List<byte[]> BATCHES = new ArrayList<>();

    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = in.readLine()) != null; ) {
            String[] words = line.split(" ");
            Compression codec = Compression.of(words[1]).build();
            if (words[0].equals("build")) {
                System.out.println(build(codec, Integer.parseInt(words[2]), Boolean.parseBoolean(words[3])));
            } else {
                var type = Boolean.parseBoolean(words[3]) ? TimestampType.LOG_APPEND_TIME : TimestampType.CREATE_TIME;
                System.out.println(measure(codec, Boolean.parseBoolean(words[2]), type, Long.parseLong(words[4])));
            }
        }
    }

    static byte[] order(Random random) {
        var text = new StringJoiner(",", "{\"id\":" + (random.nextLong() >>> 4) + ",\"items\":[", "]}");
        for (int i = 0; i < 8; i++) {
            text.add("{\"sku\":\"sku-" + random.nextInt(9999) + "\",\"price\":" + random.nextInt(99999) / 100.0
                + ",\"state\":\"" + STATES[random.nextInt(STATES.length)] + "\"}");
        }
        return text.toString().getBytes(StandardCharsets.UTF_8);
    }

    // A log line has 1 KiB of words from a vocabulary of 2,000, some of which are frequent.
    static byte[] logLine(Random random) {
        var text = new StringBuilder("{\"id\":" + (random.nextLong() >>> 4) + ",\"msg\":\"");
        while (text.length() < 1024) {
            var word = new Random((long) (2000 * random.nextDouble() * random.nextDouble()));
            for (int letters = 3 + word.nextInt(9); letters > 0; letters--) {
                text.append((char) ('a' + word.nextInt(26)));
            }
            text.append(' ');
        }
        return text.append("\"}").toString().getBytes(StandardCharsets.UTF_8);
    }

    static String build(Compression codec, int batchBytes, boolean logs) {
        var random = new Random(1);
        var printed = new StringJoiner(" ");
        BATCHES.clear();
        for (int total = 0; total < TOTAL_BYTES && BATCHES.size() < 1000; ) {
            var records = new ArrayList<SimpleRecord>();
            for (int end = total + batchBytes; total < end; ) {
                byte[] key = ("customer-" + random.nextInt(99999)).getBytes(StandardCharsets.UTF_8);
                byte[] value = logs ? logLine(random) : order(random);
                records.add(new SimpleRecord(1_700_000_000_000L + records.size(), key, value));
                total += key.length + value.length;
            }
            ByteBuffer built = MemoryRecords.withRecords(codec, records.toArray(SimpleRecord[]::new)).buffer();
            byte[] batch = new byte[built.remaining()];
            built.get(batch);
            BATCHES.add(batch);
            printed.add(Base64.getEncoder().encodeToString(batch));
        }
        return printed.toString();
    }

    static double measure(Compression target, boolean compact, TimestampType type, long nanos) {
        var threads = ManagementFactory.getThreadMXBean();
        var scratch = ByteBuffer.allocate(TOTAL_BYTES); // Validation changes a batch, so it gets a copy.
        long began = threads.getCurrentThreadCpuTime(), used = 0, count = 0;
        while (used < nanos) {
            for (byte[] batch : BATCHES) {
                validate(MemoryRecords.readableRecords(scratch.clear().put(batch).flip()), target, compact, type);
            }
            count += BATCHES.size();
            used = threads.getCurrentThreadCpuTime() - began;
        }
        return (double) used / count;
    }

    static void validate(MemoryRecords records, Compression target, boolean compact, TimestampType type) {
        var batch = records.batches().iterator().next();
        batch.ensureValid();
        new LogValidator(records, PARTITION, Time.SYSTEM, batch.compressionType(), target, compact, batch.magic(), type,
            Long.MAX_VALUE, Long.MAX_VALUE, 0, AppendOrigin.CLIENT)
            .validateMessagesAndAssignOffsets(PrimitiveRef.ofLong(0), NO_METRICS, BUFFERS);
    }
}
