import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.Message;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;

/**
 * The client of `npm run bench:grpc`, with the default settings of the SDK. Arguments: topic, which also names the group, and size of a
 * body. Each line of input is a turn: "send" or "receive", an address, calls in flight, and milliseconds. Its answer is a line of JSON.
 * "leave" and an address closes the clients of that address.
 */
public final class Load {
    private static final ClientServiceProvider PROVIDER = ClientServiceProvider.loadService();
    /** The most that Apache's proxy allows. */
    private static final int BATCH = 32;
    private static final Duration INVISIBLE = Duration.ofSeconds(60);

    private final Message message;
    private final Producer producer;
    private final SimpleConsumer consumer;
    /** Messages that are stored and not asked for. A turn ends before they run out, so that it does not measure a wait. */
    private final AtomicInteger backlog = new AtomicInteger();
    private final AtomicInteger done = new AtomicInteger();
    private final AtomicInteger failed = new AtomicInteger();

    private Load(String address, String topic, int bodyBytes) throws ClientException {
        ClientConfiguration configuration = ClientConfiguration.newBuilder().setEndpoints(address).build();
        message = PROVIDER.newMessageBuilder().setTopic(topic).setBody("x".repeat(bodyBytes).getBytes()).build();
        producer = PROVIDER.newProducerBuilder().setClientConfiguration(configuration).setTopics(topic).build();
        consumer = PROVIDER.newSimpleConsumerBuilder().setClientConfiguration(configuration).setConsumerGroup(topic)
            .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL)).setAwaitDuration(Duration.ofSeconds(5)).build();
    }

    public static void main(String[] args) throws Exception {
        Map<String, Load> loads = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ");
            if (words[0].equals("leave")) {
                Load left = loads.remove(words[1]);
                left.producer.close();
                left.consumer.close();
                System.out.println("{}");
                continue;
            }
            if (!loads.containsKey(words[1])) loads.put(words[1], new Load(words[1], args[0], Integer.parseInt(args[1])));
            Load load = loads.get(words[1]);
            System.out.println(load.turn(words[0].equals("send"), Integer.parseInt(words[2]), Long.parseLong(words[3])));
        }
        System.exit(0);
    }

    /** Lasts until its last call has ended. */
    private String turn(boolean sends, int inFlight, long ms) throws InterruptedException {
        ConcurrentLinkedQueue<Long> nanos = new ConcurrentLinkedQueue<>();
        Semaphore places = new Semaphore(inFlight);
        done.set(0);
        failed.set(0);
        long start = System.nanoTime();
        while (true) {
            places.acquire();
            long calledAt = System.nanoTime();
            if (calledAt - start >= ms * 1_000_000 || !sends && backlog.get() < 2 * inFlight * BATCH) break;
            (sends ? send() : receive()).whenComplete((result, error) -> {
                if (error != null && failed.getAndIncrement() == 0) System.err.println("a call has failed: " + error);
                nanos.add(System.nanoTime() - calledAt);
                places.release();
            });
        }
        places.acquire(inFlight - 1);
        double seconds = (System.nanoTime() - start) / 1e9;
        long[] sorted = nanos.stream().mapToLong(Long::longValue).toArray();
        Arrays.sort(sorted);
        double p50Ms = sorted.length == 0 ? 0 : sorted[sorted.length / 2] / 1e6;
        return "{\"messages\":" + done + ",\"failed\":" + failed + ",\"seconds\":" + seconds + ",\"p50Ms\":" + p50Ms + "}";
    }

    private CompletableFuture<Void> send() {
        return producer.sendAsync(message).thenRun(() -> {
            done.incrementAndGet();
            backlog.incrementAndGet();
        });
    }

    /** The SDK acknowledges each message with a call of its own. */
    private CompletableFuture<Void> receive() {
        backlog.addAndGet(-BATCH);
        return consumer.receiveAsync(BATCH, INVISIBLE).thenCompose(messages -> {
            backlog.addAndGet(BATCH - messages.size());
            List<CompletableFuture<Void>> acks = new ArrayList<>();
            for (MessageView one : messages) acks.add(consumer.ackAsync(one).thenRun(done::incrementAndGet));
            return CompletableFuture.allOf(acks.toArray(CompletableFuture[]::new));
        });
    }
}
