import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;

/** Prints Kafka's user name, or "refused", for each line "RULES PRINCIPAL" of a file. */
public class ShortNames {
    public static void main(String[] args) throws IOException {
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            String[] words = line.split(" ");
            KerberosShortNamer namer = KerberosShortNamer.fromUnparsedRules("EXAMPLE.COM", List.of(words[0].split(",")));
            try {
                System.out.println(namer.shortName(KerberosName.parse(words[1])));
            } catch (IOException | IllegalArgumentException e) {
                System.out.println("refused");
            }
        }
    }
}
