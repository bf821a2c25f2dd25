import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * The loads of `npm run bench:peers`, the same for every client library. A line of input is a turn, as words NAME=VALUE. The lines "open"
 * and "close" enclose what is measured, and a line of JSON ends the turn. No connection outlives its turn.
 */
final class Turns {
    interface Library {
        default void createTopic(String address, String topic, int queues) throws Exception {
            throw new UnsupportedOperationException("the benchmark creates these topics itself");
        }

        Sender sender(String address, String topic, String variant) throws Exception;

        /** Begins at the committed offsets of the group, or else at the first message. A `pullBatchSize` of 0 is the default. */
        AutoCloseable subscribe(String address, String topic, String group, int pullBatchSize, Consumer<byte[]> handler) throws Exception;
    }

    interface Sender extends AutoCloseable {
        /** Returns when the message is acknowledged. */
        void send(byte[] body) throws Exception;

        /** Sends `count` messages with one call. `done` gets the error, or null. */
        void send(byte[] body, int count, Consumer<Throwable> done) throws Exception;
    }

    private static final long MS = 1_000_000;
    private static final long PATIENCE = 60_000 * MS;
    /** Bounds the memory for a system that cannot keep up. Latencies count from the planned time, so they include this wait. */
    private static final int PACED_IN_FLIGHT_MAX = 8192;

    private final Library library;
    private final Map<String, String> words = new HashMap<>();
    private final AtomicInteger failed = new AtomicInteger();
    private final String address;
    private final String topic;
    private final byte[] filler;

    private Turns(Library library, String line) {
        this.library = library;
        for (String word : line.split(" ")) words.put(word.split("=", 2)[0], word.split("=", 2)[1]);
        address = words.get("address");
        topic = words.get("topic");
        filler = "x".repeat(number("bodyBytes")).getBytes();
    }

    static void serve(Library library) {
        try {
            BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                Turns turn = new Turns(library, line);
                System.out.println("{" + turn.run() + ",\"failed\":" + turn.failed + "}");
            }
            System.exit(0);
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    private String run() throws Exception {
        switch (words.get("action")) {
            case "create":
                library.createTopic(address, topic, number("queues"));
                return result(0, 0);
            case "fill":
                return fill();
            case "send":
                return send();
            case "independent":
                return independent();
            case "backlog":
                return backlog();
            case "latency":
                return latency();
            default:
                throw new IllegalArgumentException(words.get("action"));
        }
    }

    /** Repeats the sends that time out at servers that have just started. */
    private String fill() throws Exception {
        try (Sender sender = sender()) {
            long start = System.nanoTime();
            failed.set(0);
            for (int missing = number("messages"); missing > 0; missing = failed.getAndSet(0)) {
                if (System.nanoTime() - start > 3 * PATIENCE) throw new IllegalStateException("the backlog cannot be stored");
                AtomicInteger left = new AtomicInteger(missing);
                sendWhile(sender, () -> left.getAndDecrement() > 0, () -> { });
            }
            return result(number("messages"), System.nanoTime() - start);
        }
    }

    /** Also reports the messages of each second since the turn began, and the latencies of a lone sender. */
    private String send() throws Exception {
        long began = System.nanoTime();
        int batch = number("batch");
        AtomicIntegerArray bySecond = new AtomicIntegerArray((number("leadInMs") + number("ms")) / 1000);
        AtomicLong acknowledged = new AtomicLong();
        boolean isAlone = number("inFlight") == 1;
        List<Long> ends = new ArrayList<>();
        try (Sender sender = sender()) {
            CountDownLatch closed = new CountDownLatch(1);
            long[] window = new long[2];
            Thread timer = new Thread(() -> {
                sleepUntil(System.nanoTime() + number("leadInMs") * MS);
                System.out.println("open");
                long openedAt = System.nanoTime();
                long before = acknowledged.get();
                sleepUntil(openedAt + number("ms") * MS);
                window[0] = acknowledged.get() - before;
                window[1] = System.nanoTime() - openedAt;
                System.out.println("close");
                closed.countDown();
            });
            timer.start();
            sendWhile(sender, () -> closed.getCount() > 0, () -> {
                acknowledged.addAndGet(batch);
                if (isAlone) ends.add(System.nanoTime());
                int second = (int) ((System.nanoTime() - began) / (1000 * MS));
                if (second < bySecond.length()) bySecond.addAndGet(second, batch);
            });
            long[] nanos = IntStream.range(1, ends.size()).mapToLong(i -> ends.get(i) - ends.get(i - 1)).toArray();
            return result(window[0], window[1]) + ",\"bySecond\":" + bySecond + (nanos.length > 0 ? percentiles(nanos) : "");
        }
    }

    /** Returns when the last send has ended. */
    private void sendWhile(Sender sender, BooleanSupplier goesOn, Runnable acknowledged) throws Exception {
        byte[] body = body();
        int batch = number("batch");
        int calls = number("inFlight") / batch;
        Semaphore places = new Semaphore(calls);
        Consumer<Throwable> done = error -> {
            if (error == null) acknowledged.run();
            else fail(error);
            places.release();
        };
        while (goesOn.getAsBoolean()) {
            places.acquire();
            try {
                if (calls > 1 || batch > 1) sender.send(body, batch, done);
                else {
                    sender.send(body);
                    done.accept(null);
                }
            } catch (Exception error) {
                done.accept(error);
            }
        }
        places.acquire(calls);
    }

    /** Sends at random times, as many callers do that know nothing of each other. A latency ends with the acknowledgement. */
    private String independent() throws Exception {
        int rate = number("rate");
        int leadIn = (int) ((long) rate * number("leadInMs") / 1000);
        long[] nanos = new long[leadIn + (int) ((long) rate * number("ms") / 1000)];
        Random random = new Random(1);
        Semaphore places = new Semaphore(PACED_IN_FLIGHT_MAX);
        byte[] body = body();
        long openedAt = 0;
        try (Sender sender = sender()) {
            long planned = System.nanoTime();
            for (int i = 0; i < nanos.length; i++) {
                planned += (long) (random.nextExponential() * 1000 * MS / rate);
                sleepUntil(planned);
                if (i == leadIn) {
                    System.out.println("open");
                    openedAt = planned;
                }
                places.acquire();
                int at = i;
                long since = planned;
                sender.send(body, 1, error -> {
                    if (error != null) fail(error);
                    nanos[at] = System.nanoTime() - since;
                    places.release();
                });
            }
            places.acquire(PACED_IN_FLIGHT_MAX);
            long took = System.nanoTime() - openedAt;
            System.out.println("close");
            return result(nanos.length - leadIn, took) + percentiles(Arrays.copyOfRange(nanos, leadIn, nanos.length));
        }
    }

    /** New groups read the topic until the time is over. The first messages of each do not count, because it is still joining. */
    private String backlog() throws Exception {
        int stored = number("messages");
        int leadIn = number("leadInMessages");
        long messages = 0;
        long nanos = 0;
        for (long end = 0; end == 0 || System.nanoTime() < end; ) {
            AtomicInteger received = new AtomicInteger();
            CountDownLatch begun = new CountDownLatch(1);
            CountDownLatch ended = new CountDownLatch(1);
            Consumer<byte[]> handler = body -> {
                int count = received.incrementAndGet();
                if (count == leadIn) begun.countDown();
                if (count == stored) ended.countDown();
            };
            try (AutoCloseable consumer = library.subscribe(address, topic, "reader" + System.nanoTime(), number("pullBatchSize"), handler)) {
                if (!begun.await(PATIENCE, TimeUnit.NANOSECONDS)) throw new IllegalStateException("the backlog does not arrive");
                System.out.println("open");
                long openedAt = System.nanoTime();
                int before = received.get();
                if (end == 0) end = openedAt + number("ms") * MS;
                ended.await(number("ms"), TimeUnit.MILLISECONDS);
                messages += received.get() - before;
                nanos += System.nanoTime() - openedAt;
                System.out.println("close");
            }
        }
        return result(messages, nanos);
    }

    /** A body begins with the time at which this turn began, and its number. A message that never arrives has failed. */
    private String latency() throws Exception {
        long began = System.nanoTime();
        int rate = number("rate");
        int leadIn = (int) ((long) rate * number("leadInMs") / 1000);
        int total = leadIn + (int) ((long) rate * number("ms") / 1000);
        int probes = 2 * number("queues");
        AtomicLongArray arrivals = new AtomicLongArray(total + probes);
        Semaphore arrived = new Semaphore(0);
        Consumer<byte[]> handler = body -> {
            ByteBuffer fields = ByteBuffer.wrap(body);
            if (fields.getLong() == began && arrivals.compareAndSet(fields.getInt(), 0, System.nanoTime())) arrived.release();
        };
        long interval = 1000 * MS / rate;
        long start;
        try (AutoCloseable consumer = library.subscribe(address, topic, topic, 0, handler); Sender sender = sender()) {
            for (int i = 0; i < probes; i++) sender.send(ByteBuffer.wrap(body()).putLong(began).putInt(total + i).array());
            if (!arrived.tryAcquire(probes, PATIENCE, TimeUnit.NANOSECONDS)) throw new IllegalStateException("no message arrives");
            Semaphore places = new Semaphore(PACED_IN_FLIGHT_MAX);
            AtomicInteger refused = new AtomicInteger();
            start = System.nanoTime();
            for (int i = 0; i < total; i++) {
                sleepUntil(start + i * interval);
                if (i == leadIn) System.out.println("open");
                places.acquire();
                sender.send(ByteBuffer.wrap(body()).putLong(began).putInt(i).array(), 1, error -> {
                    if (error != null) {
                        fail(error);
                        refused.incrementAndGet();
                    }
                    places.release();
                });
            }
            places.acquire(PACED_IN_FLIGHT_MAX);
            arrived.tryAcquire(total - refused.get(), PATIENCE, TimeUnit.NANOSECONDS);
            System.out.println("close");
        }
        long end = System.nanoTime();
        long last = start;
        long[] nanos = new long[total - leadIn];
        failed.set(0);
        for (int i = leadIn; i < total; i++) {
            if (arrivals.get(i) == 0) failed.incrementAndGet();
            long at = arrivals.get(i) == 0 ? end : arrivals.get(i);
            last = Math.max(last, at);
            nanos[i - leadIn] = at - (start + i * interval);
        }
        return result(nanos.length, last - start - leadIn * interval) + percentiles(nanos);
    }

    /** Returns after a first acknowledgement, for which a system that has just started may need several attempts. */
    private Sender sender() throws Exception {
        Sender sender = library.sender(address, topic, words.get("variant"));
        for (long end = System.nanoTime() + PATIENCE; ; Thread.sleep(100)) {
            try {
                sender.send(body());
                return sender;
            } catch (Exception error) {
                if (System.nanoTime() > end) throw error;
                // A name server forgets the routes of brokers that were suspended. A turn without a lead-in measures a start.
                if (words.getOrDefault("leadInMs", "0").equals("0")) fail(error);
            }
        }
    }

    private byte[] body() {
        return filler.clone();
    }

    private int number(String name) {
        return Integer.parseInt(words.get(name));
    }

    private void fail(Throwable error) {
        if (failed.getAndIncrement() == 0) System.err.println("a send has failed: " + error);
    }

    private static void sleepUntil(long time) {
        for (long left = time - System.nanoTime(); left > 0; left = time - System.nanoTime()) LockSupport.parkNanos(left);
    }

    private static String percentiles(long[] nanos) {
        Arrays.sort(nanos);
        return ",\"p50Ms\":" + percentile(nanos, 0.5) + ",\"p99Ms\":" + percentile(nanos, 0.99) + ",\"p999Ms\":" + percentile(nanos, 0.999);
    }

    private static double percentile(long[] sorted, double share) {
        return (double) sorted[(int) (sorted.length * share)] / MS;
    }

    private static String result(long messages, long nanos) {
        return "\"messages\":" + messages + ",\"seconds\":" + nanos / 1e9;
    }
}
