import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.TreeMap;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.config.AbstractKafkaConfig;
import org.apache.kafka.storage.internals.log.LogConfig;

/** Prints the default, the bounds and the words of each documented setting of Kafka, separated by tabs. */
public class Ranges {
    public static void main(String[] args) {
        print("topic", LogConfig.configDefCopy());
        print("group", GroupConfig.CONFIG_DEF);
        print("file", AbstractKafkaConfig.CONFIG_DEF);
    }

    static void print(String scope, ConfigDef definition) {
        for (ConfigDef.ConfigKey key : new TreeMap<>(definition.configKeys()).values()) {
            LinkedHashSet<String> values = new LinkedHashSet<>(values(key));
            if (key.hasDefault() && key.defaultValue != null) {
                values.add(ConfigDef.convertToString(key.defaultValue, key.type));
            }
            if (!key.internalConfig && !values.isEmpty()) {
                System.out.println(scope + " " + key.name + "\t" + String.join("\t", values));
            }
        }
    }

    static List<String> values(ConfigDef.ConfigKey key) {
        String range = key.validator == null ? "" : key.validator.toString();
        List<String> values = new ArrayList<>();
        if (range.contains("[") && range.endsWith("]")) {
            values.addAll(List.of(range.substring(range.indexOf('[') + 1, range.length() - 1).split(", ?")));
        }
        switch (key.type) {
            case BOOLEAN:
                return List.of("false", "true");
            case SHORT, INT, LONG, DOUBLE:
                values.addAll(List.of(range.split("[^-0-9.]+")));
                for (long most : new long[] {0, 1, Short.MAX_VALUE, Integer.MAX_VALUE, Long.MAX_VALUE}) {
                    values.addAll(List.of(Long.toString(most), Long.toString(-most - 1)));
                }
                values.removeIf(value -> !isValid(key, value));
                values.sort(Comparator.comparingDouble(Double::parseDouble));
                List<String> kept = List.of(values.get(0), "-1", "0", "1", values.get(values.size() - 1));
                values.retainAll(kept);
                return values;
            default:
                values.removeIf(value -> !isValid(key, value));
                return values;
        }
    }

    static boolean isValid(ConfigDef.ConfigKey key, String text) {
        try {
            Object value = ConfigDef.parseType(key.name, text, key.type);
            if (key.validator != null) {
                key.validator.ensureValid(key.name, value);
            }
            return true;
        } catch (ConfigException refused) {
            return false;
        }
    }
}
