import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.Random;
import java.util.function.Predicate;

/** What the Java generators of the overload benchmark share. `src/overload/generator.ts` describes their input and output. */
final class Sends {
    interface Send {
        void start() throws Exception;
    }

    private final Predicate<Throwable> isRefusal;
    private int acknowledged;
    private int notStored;
    private int unknown;

    Sends(Predicate<Throwable> isRefusal) {
        this.isRefusal = isRefusal;
    }

    static byte[] body(String bytes) {
        byte[] body = new byte[Integer.parseInt(bytes)];
        new Random().nextBytes(body);
        return body;
    }

    void serve(Send send) throws IOException {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            for (int left = Integer.parseInt(line); left > 0; left--) {
                try {
                    send.start();
                } catch (Exception error) {
                    ended(error);
                }
            }
            System.out.println(outcomes());
        }
        Runtime.getRuntime().halt(0);
    }

    /** @param error null after a success */
    synchronized void ended(Throwable error) {
        if (error == null) {
            acknowledged++;
            return;
        }
        if (notStored + unknown == 0) System.err.println("  first error: " + error.toString().split("\n")[0]);
        Throwable cause = error;
        while (cause != null && !isRefusal.test(cause)) cause = cause.getCause();
        if (cause == null) unknown++;
        else notStored++;
    }

    private synchronized String outcomes() {
        return "{\"acknowledged\":" + acknowledged + ",\"notStored\":" + notStored + ",\"unknown\":" + unknown + "}";
    }
}
