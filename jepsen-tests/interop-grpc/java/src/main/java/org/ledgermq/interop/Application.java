package org.ledgermq.interop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientConfigurationBuilder;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.FilterExpressionType;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageBuilder;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.apis.producer.SendReceipt;
import org.apache.rocketmq.client.apis.producer.Transaction;
import org.apache.rocketmq.client.apis.producer.TransactionResolution;

/** Runs the commands of src/grpc/application.ts with the default settings of the SDK. Arguments: address, and perhaps two keys. */
public final class Application {
    private static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);
    private final ClientServiceProvider provider = ClientServiceProvider.loadService();
    private final ClientConfigurationBuilder settings = ClientConfiguration.newBuilder();
    private ClientConfiguration configuration;
    private final List<AutoCloseable> clients = new ArrayList<>();
    private final Map<String, MessageView> held = new HashMap<>();
    private Producer producer;
    private SimpleConsumer consumer;

    private Application(String[] args) {
        settings.setEndpoints(args[0]);
        if (args.length > 1) settings.setCredentialProvider(new StaticSessionCredentialsProvider(args[1], args[2]));
        configuration = settings.build();
    }

    public static void main(String[] args) throws Exception {
        Application application = new Application(args);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            try {
                OUT.println("ok\t" + application.run(line.split("\t", -1)));
            } catch (Exception error) {
                StringBuilder text = new StringBuilder("error\t");
                for (Throwable cause = error; cause != null; cause = cause.getCause()) text.append(cause).append(' ');
                OUT.println(text.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }

    private String run(String[] words) throws Exception {
        switch (words[0]) {
            case "namespace":
                configuration = settings.setNamespace(words[1]).build();
                return "";
            case "producer":
                producer = provider.newProducerBuilder().setClientConfiguration(configuration)
                    .setTopics(Arrays.copyOfRange(words, 1, words.length))
                    .setTransactionChecker(message -> {
                        print("checked", message);
                        return TransactionResolution.COMMIT;
                    }).build();
                clients.add(producer);
                return "";
            case "send":
                MessageBuilder builder = message(words[1], words[2]).setTag(words[3]);
                if (!words[4].isEmpty()) builder.setMessageGroup(words[4]);
                if (!words[5].isEmpty()) builder.setDeliveryTimestamp(Long.parseLong(words[5]));
                SendReceipt receipt = producer.send(builder.build());
                return receipt.getMessageId() + "\t" + receipt.getRecallHandle();
            case "priority":
                producer.send(message(words[1], words[2]).setPriority(Integer.parseInt(words[3])).build());
                return "";
            case "keyed":
                producer.send(message(words[1], words[2]).addProperty("DEDUP_KEY", words[3]).build());
                return "";
            case "transaction":
                Transaction transaction = producer.beginTransaction();
                producer.send(message(words[1], words[2]).build(), transaction);
                if (words[3].equals("commit")) transaction.commit();
                if (words[3].equals("rollback")) transaction.rollback();
                return "";
            case "recall":
                producer.recallMessage(words[1], words[2]);
                return "";
            case "push":
                clients.add(provider.newPushConsumerBuilder().setClientConfiguration(configuration)
                    .setConsumerGroup(words[1]).setSubscriptionExpressions(subscription(words))
                    .setMessageListener(Application::consume).build());
                return "";
            case "simple":
                consumer = provider.newSimpleConsumerBuilder().setClientConfiguration(configuration)
                    .setConsumerGroup(words[1]).setSubscriptionExpressions(subscription(words))
                    .setAwaitDuration(Duration.ofSeconds(5)).build();
                clients.add(consumer);
                return "";
            case "receive":
                for (MessageView message : consumer.receive(16, Duration.ofSeconds(Long.parseLong(words[1]))))
                    held.put(print("received", message), message);
                return "";
            case "ack":
                consumer.ack(held.remove(words[1]));
                return "";
            case "change":
                consumer.changeInvisibleDuration(held.get(words[1]), Duration.ofSeconds(Long.parseLong(words[2])));
                return "";
            case "close":
                for (AutoCloseable client : clients) client.close();
                return "";
            default:
                throw new IllegalArgumentException(words[0]);
        }
    }

    private MessageBuilder message(String topic, String body) {
        return provider.newMessageBuilder().setTopic(topic).setBody(body.getBytes(UTF_8)).setKeys("key")
            .addProperty("colour", "gr\u00fcn");
    }

    private static Map<String, FilterExpression> subscription(String[] words) {
        FilterExpressionType type = words[3].equals("SQL") ? FilterExpressionType.SQL92 : FilterExpressionType.TAG;
        return Map.of(words[2], new FilterExpression(words[4], type));
    }

    private static ConsumeResult consume(MessageView message) {
        String body = print("pushed", message);
        try {
            if (body.startsWith("wait ")) Thread.sleep(Long.parseLong(body.split(" ")[1]));
        } catch (InterruptedException stopped) {
            return ConsumeResult.FAILURE;
        }
        return body.startsWith("fail") ? ConsumeResult.FAILURE : ConsumeResult.SUCCESS;
    }

    /** Returns the body. */
    private static String print(String event, MessageView message) {
        String body = UTF_8.decode(message.getBody()).toString();
        OUT.println(String.join("\t", event, message.getTopic(), body, message.getMessageId().toString(),
            String.valueOf(message.getDeliveryAttempt()), message.getTag().orElse(""),
            String.join(" ", message.getKeys()), message.getProperties().getOrDefault("colour", "")));
        return body;
    }
}
