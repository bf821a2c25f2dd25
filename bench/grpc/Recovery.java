import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.Message;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;

/**
 * The client of `npm run bench:grpc -- --recovery`, with the default settings of the SDK. It reads an address, runs all scenarios side by
 * side, and answers with a line of JSON. Each scenario has a topic and a group of the same name. A call that fails ends the program.
 */
public final class Recovery {
    private static final ClientServiceProvider PROVIDER = ClientServiceProvider.loadService();
    /** The largest batch and the shortest times that Apache's proxy allows. */
    private static final int BATCH = 32;
    private static final Duration INVISIBLE = Duration.ofSeconds(10);
    private static final Duration AWAIT = Duration.ofSeconds(5);
    /** With one at a time, the latency of sends would decide the time of the recovery. */
    private static final int SENDS_IN_FLIGHT = 8;
    /** How long a scenario waits for its messages. */
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    private final ClientConfiguration configuration;
    private final Producer producer;

    private Recovery(String address) throws ClientException {
        configuration = ClientConfiguration.newBuilder().setEndpoints(address).build();
        producer = PROVIDER.newProducerBuilder().setClientConfiguration(configuration).setTopics("outage").build();
    }

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        System.out.println(new Recovery(new BufferedReader(new InputStreamReader(System.in)).readLine()).run());
        System.exit(0);
    }

    private String run() throws Exception {
        // The backlog comes first, so that it warms up the client and the servers for all scenarios.
        send("outage", "job", 640);
        Future<String> outage = start(() -> outage("outage"));
        Future<Integer> noRetry = start(() -> neverAcknowledge("noRetry"));
        Future<Integer> oneRetry = start(() -> neverAcknowledge("oneRetry"));
        Future<Integer> widerFilter = start(() -> widerFilter("widerFilter"));
        Future<Integer> restart = start(() -> restart("restart"));
        return "{" + outage.get() + ",\"noRetry\":" + noRetry.get() + ",\"oneRetry\":" + oneRetry.get()
            + ",\"widerFilter\":" + widerFilter.get() + ",\"restart\":" + restart.get() + "}";
    }

    /** The consumer goes on receiving, but for two invisible times it drops what it gets. */
    private String outage(String topic) throws Exception {
        SimpleConsumer consumer = consumer(topic, "*");
        long end = after(INVISIBLE.multipliedBy(2));
        start(() -> {
            Thread.sleep(INVISIBLE.multipliedBy(2).toMillis());
            send(topic, "job", 320);
            return null;
        });
        int done = work(consumer, "job", 640 + 320, end);
        return "\"outage\":" + done + ",\"outageSeconds\":" + (System.nanoTime() - end) / 1e9;
    }

    /** Returns the deliveries of one message. */
    private int neverAcknowledge(String topic) throws Exception {
        send(topic, "job", 1);
        SimpleConsumer consumer = consumer(topic, "*");
        int deliveries = 0;
        for (long end = after(PATIENCE); System.nanoTime() < end;) deliveries += consumer.receive(BATCH, INVISIBLE).size();
        return deliveries;
    }

    private int widerFilter(String topic) throws Exception {
        // Enough for each broker group to have some, so that a first receive ends at the first one that it asks.
        send(topic, "a", 32);
        SimpleConsumer old = consumer(topic, "a");
        old.ack(firstJob(old));
        SimpleConsumer wider = consumer(topic, "a || b");
        MessageView job = firstJob(wider);
        keepWorking(old);
        send(topic, "b", 60);
        Thread.sleep(10_000);
        wider.ack(job);
        return work(wider, "b", 60, System.nanoTime());
    }

    private int restart(String topic) throws Exception {
        send(topic, "pdf", 1);
        try (SimpleConsumer pdf = consumer(topic, "pdf")) {
            MessageView job = firstJob(pdf);
            keepWorking(consumer(topic, "mail"));
            send(topic, "pdf", 200);
            pdf.ack(job);
        }
        // These make the other consumer read past the waiting messages.
        send(topic, "mail", 32);
        Thread.sleep(2_000);
        return work(consumer(topic, "pdf"), "pdf", 200, System.nanoTime());
    }

    private void send(String topic, String tag, int count) {
        Message message = PROVIDER.newMessageBuilder().setTopic(topic).setTag(tag).setBody(tag.getBytes(UTF_8)).build();
        List<CompletableFuture<?>> sends = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            if (i >= SENDS_IN_FLIGHT) sends.get(i - SENDS_IN_FLIGHT).join();
            sends.add(producer.sendAsync(message));
        }
        sends.forEach(CompletableFuture::join);
    }

    private SimpleConsumer consumer(String topic, String tags) throws ClientException {
        return PROVIDER.newSimpleConsumerBuilder().setClientConfiguration(configuration).setConsumerGroup(topic)
            .setSubscriptionExpressions(Map.of(topic, new FilterExpression(tags))).setAwaitDuration(AWAIT).build();
    }

    private static MessageView firstJob(SimpleConsumer consumer) throws ClientException {
        for (long end = after(PATIENCE); System.nanoTime() < end;) {
            List<MessageView> messages = consumer.receive(1, PATIENCE);
            if (!messages.isEmpty()) return messages.get(0);
        }
        throw new IllegalStateException("no first job has arrived in " + consumer.getConsumerGroup());
    }

    /** Acknowledges what arrives after the time `from`. Returns how many different messages with the tag are done. */
    private static int work(SimpleConsumer consumer, String tag, int expected, long from) throws ClientException {
        Set<String> done = new HashSet<>();
        while (done.size() < expected && System.nanoTime() < from + PATIENCE.toNanos()) {
            List<MessageView> messages = consumer.receive(BATCH, INVISIBLE);
            if (System.nanoTime() < from) continue;
            acknowledge(consumer, messages);
            for (MessageView one : messages) if (one.getTag().orElse("").equals(tag)) done.add(one.getMessageId().toString());
        }
        return done.size();
    }

    private static void keepWorking(SimpleConsumer consumer) {
        start(() -> {
            while (true) acknowledge(consumer, consumer.receive(BATCH, INVISIBLE));
        });
    }

    private static void acknowledge(SimpleConsumer consumer, List<MessageView> messages) {
        List<CompletableFuture<Void>> acks = new ArrayList<>();
        for (MessageView one : messages) acks.add(consumer.ackAsync(one));
        acks.forEach(CompletableFuture::join);
    }

    private static long after(Duration duration) {
        return System.nanoTime() + duration.toNanos();
    }

    private static <T> Future<T> start(Callable<T> action) {
        FutureTask<T> task = new FutureTask<>(action) {
            @Override
            protected void setException(Throwable error) {
                fail(error);
            }
        };
        new Thread(task).start();
        return task;
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        System.exit(1);
    }
}
