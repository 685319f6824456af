import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;

class Database extends OutputStream {
    @Override
    public void write(byte[] line) throws IOException {
        long square = Long.parseLong(new String(line).trim());
        if (square % 2500 == 0 && System.getenv("FIXED").isEmpty()) {
            System.err.println("poison " + square);
            if (square % 10000 == 0) Runtime.getRuntime().halt(1);
            throw new IllegalStateException("a bug");
        }
        try (var rows = new FileOutputStream(System.getenv("DATABASE"), true)) {
            rows.write(line);
        } catch (IOException e) {
            System.err.println("refused " + square);
            throw e;
        }
    }

    @Override
    public void write(int b) {
        throw new UnsupportedOperationException();
    }
}
