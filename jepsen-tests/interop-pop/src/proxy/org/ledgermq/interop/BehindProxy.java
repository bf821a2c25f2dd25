package org.ledgermq.interop;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;

/**
 * The gRPC SDK for Java, through Apache's proxy. Each check has a topic and a group of the same name, which pop-cases.ts creates.
 *
 * <p>Arguments: name server address, address of the proxy.
 */
public final class BehindProxy {
  private static final ClientServiceProvider SDK = ClientServiceProvider.loadService();
  private static final Duration INVISIBLE = Duration.ofSeconds(60);

  private final Checks checks = new Checks("proxy");
  private final ClientConfiguration configuration;
  private final DefaultMQAdminExt admin;
  private Producer producer;

  private BehindProxy(String namesrvAddr, String proxyAddr) throws Exception {
    Duration timeout = Duration.ofMillis(Clients.TIMEOUT_MS);
    configuration = ClientConfiguration.newBuilder().setEndpoints(proxyAddr).enableSsl(false).setRequestTimeout(timeout).build();
    admin = Clients.admin("proxy_" + Checks.uniqueName(), namesrvAddr);
  }

  public static void main(String[] args) throws Exception {
    new BehindProxy(args[0], args[1]).runAll();
  }

  private void runAll() {
    checks.check("POP, a simple consumer", this::receives);
    checks.check("POP, a push consumer", this::pushes);
    checks.check("POP, retries and dead letters", this::retries);
    checks.check("POP, a FIFO group", this::keepsOrder);
    checks.end();
  }

  private void receives() throws Exception {
    SimpleConsumer consumer =
        SDK.newSimpleConsumerBuilder()
            .setClientConfiguration(configuration)
            .setConsumerGroup("simple")
            .setAwaitDuration(Duration.ofSeconds(5))
            .setSubscriptionExpressions(Map.of("simple", FilterExpression.SUB_ALL))
            .build();
    send("simple", 1, null);
    MessageView first = receiveOne(consumer);
    consumer.changeInvisibleDuration(first, Duration.ofSeconds(1));
    MessageView second = receiveOne(consumer);
    expect(List.of(first.getMessageId(), 1, 2), List.of(second.getMessageId(), first.getDeliveryAttempt(), second.getDeliveryAttempt()));
    consumer.changeInvisibleDuration(second, INVISIBLE);
    consumer.ack(second);
    awaitAcknowledged("simple", 1);
  }

  private void pushes() throws Exception {
    send("push", 50, null);
    List<MessageView> received = consume("push", message -> ConsumeResult.SUCCESS);
    awaitAcknowledged("push", 50);
    expect(upTo(50), received.stream().map(BehindProxy::numberOf).sorted().collect(Collectors.toList()));
  }

  /** The group has two retries. */
  private void retries() throws Exception {
    send("retried", 1, null);
    List<MessageView> received = consume("retried", message -> ConsumeResult.FAILURE);
    awaitAcknowledged("retried", 1);
    expect(List.of(1, 2, 3), received.stream().map(MessageView::getDeliveryAttempt).collect(Collectors.toList()));
    Await.until(
        "there is one dead letter",
        () -> admin.examineTopicStats("%DLQ%retried").getOffsetTable().values().stream().mapToLong(one -> one.getMaxOffset()).sum() == 1);
  }

  /** Two members, and more messages than one receive returns. */
  private void keepsOrder() throws Exception {
    List<Integer> numbers = new CopyOnWriteArrayList<>();
    for (int i = 0; i < 2; i++) consume("fifo", message -> numbers.add(numberOf(message)) ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE);
    send("fifo", 100, "account");
    awaitAcknowledged("fifo", 100);
    expect(upTo(100), numbers);
  }

  private void send(String topic, int count, String messageGroup) throws Exception {
    if (producer == null) producer = SDK.newProducerBuilder().setClientConfiguration(configuration).build();
    for (int i = 0; i < count; i++) {
      var message = SDK.newMessageBuilder().setTopic(topic).setBody(Integer.toString(i).getBytes(StandardCharsets.UTF_8));
      producer.send((messageGroup == null ? message : message.setMessageGroup(messageGroup)).build());
    }
  }

  private List<MessageView> consume(String name, Function<MessageView, ConsumeResult> handler) throws Exception {
    List<MessageView> received = new CopyOnWriteArrayList<>();
    SDK.newPushConsumerBuilder()
        .setClientConfiguration(configuration)
        .setConsumerGroup(name)
        .setSubscriptionExpressions(Map.of(name, FilterExpression.SUB_ALL))
        .setMessageListener(
            message -> {
              received.add(message);
              return handler.apply(message);
            })
        .build();
    return received;
  }

  private static MessageView receiveOne(SimpleConsumer consumer) throws Exception {
    List<MessageView> received = new CopyOnWriteArrayList<>();
    Await.until("a message is received", () -> received.addAll(consumer.receive(1, INVISIBLE)));
    return received.get(0);
  }

  private void awaitAcknowledged(String name, int count) throws Exception {
    Await.until(count + " messages are acknowledged", () -> Clients.committed(admin, name, name) == count);
  }

  private static int numberOf(MessageView message) {
    return Integer.parseInt(StandardCharsets.UTF_8.decode(message.getBody()).toString());
  }

  private static List<Integer> upTo(int count) {
    return IntStream.range(0, count).boxed().collect(Collectors.toList());
  }

  private static void expect(Object expected, Object actual) {
    if (!expected.equals(actual)) throw new AssertionError("expected " + expected + ", got " + actual);
  }
}
