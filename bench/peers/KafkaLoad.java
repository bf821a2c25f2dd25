import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Kafka's client. By default its producer is idempotent and waits for all replicas in sync. */
public final class KafkaLoad implements Turns.Library {
    private static final short REPLICAS = 3;
    private static final Map<String, Map<String, Object>> VARIANTS = Map.of(
        "linger-5", Map.of("linger.ms", 5),
        // Without a wait, a larger limit costs no latency.
        "linger-0", Map.of("linger.ms", 0, "batch.size", 128 * 1024));

    public static void main(String[] args) {
        Turns.serve(new KafkaLoad());
    }

    @Override
    public void createTopic(String address, String topic, int queues) throws Exception {
        try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", address))) {
            while (admin.describeCluster().nodes().get().size() < REPLICAS) Thread.sleep(200);
            admin.createTopics(List.of(new NewTopic(topic, queues, REPLICAS))).all().get();
        }
    }

    @Override
    public Turns.Sender sender(String address, String topic, String variant) {
        Map<String, Object> settings = new HashMap<>(VARIANTS.get(variant));
        settings.put("bootstrap.servers", address);
        KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        return new Turns.Sender() {
            @Override
            public void send(byte[] body) throws Exception {
                producer.send(new ProducerRecord<>(topic, body)).get();
            }

            @Override
            public void send(byte[] body, int count, Consumer<Throwable> done) {
                if (count != 1) throw new IllegalArgumentException("Kafka's producer forms its batches itself");
                producer.send(new ProducerRecord<>(topic, body), (metadata, error) -> done.accept(error));
            }

            @Override
            public void close() {
                producer.close();
            }
        };
    }

    @Override
    public AutoCloseable subscribe(String address, String topic, String group, int pullBatchSize, Consumer<byte[]> handler) {
        Map<String, Object> settings = Map.of("bootstrap.servers", address, "group.id", group, "auto.offset.reset", "earliest");
        KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        Thread poller = new Thread(() -> {
            try (consumer) {
                consumer.subscribe(List.of(topic));
                while (true) for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofSeconds(1))) handler.accept(record.value());
            } catch (WakeupException closed) {
                // The turn is over.
            }
        });
        poller.start();
        return () -> {
            consumer.wakeup();
            poller.join();
        };
    }
}
