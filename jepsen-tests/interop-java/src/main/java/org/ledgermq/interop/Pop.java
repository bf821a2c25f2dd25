package org.ledgermq.interop;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.Scanner;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.MixAll;
import org.apache.rocketmq.common.TopicConfig;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageConst;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageRequestMode;
import org.apache.rocketmq.remoting.protocol.subscription.SubscriptionGroupConfig;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;
import org.apache.rocketmq.tools.command.CommandUtil;

/**
 * Push consumers of 5.x in POP mode, on topics with one queue per broker group.
 *
 * <p>Argument: name server address. Prints "ready" when a master is to be killed, and waits for a line that says it was.
 */
public final class Pop {
  private static final String CLUSTER = "DefaultCluster";
  private static final int MEMBERS = 5;

  private final Checks checks = new Checks("POP");
  private final String namesrvAddr;
  private final DefaultMQAdminExt admin;
  private final DefaultMQProducer producer;
  private final List<String> brokers = new ArrayList<>();

  private Pop(String namesrvAddr) throws Exception {
    this.namesrvAddr = namesrvAddr;
    this.admin = Clients.admin("pop_" + Checks.uniqueName(), namesrvAddr);
    this.producer = Clients.start(Users.producer("pop_producer"), namesrvAddr);
  }

  public static void main(String[] args) throws Exception {
    new Pop(args[0]).runAll();
  }

  private void runAll() {
    checks.check("POP, more members than queues", this::sharesQueues);
    checks.check("POP, tags", this::filters);
    checks.check("POP, retries and dead letters", this::retries);
    checks.check("POP, messages in flight in consumerProgress", this::showsProgress);
    checks.check("POP, an orderly listener pulls", this::keepsOrder);
    checks.check("POP, from pulling to POP at the same offset", this::changesMode);
    checks.check("POP, while a master is killed", this::survivesFailover);
    checks.end();
  }

  private void sharesQueues() throws Exception {
    Scene scene = new Scene("Shared", MessageRequestMode.POP);
    List<Queue<String>> byMember = new ArrayList<>();
    for (int i = 0; i < MEMBERS; i++) {
      Queue<String> own = new ConcurrentLinkedQueue<>();
      byMember.add(own);
      scene.consume("*", message -> own.add(message.getMsgId()));
    }
    Await.until("every member has a message", () -> scene.send("a") && byMember.stream().noneMatch(Queue::isEmpty));
    scene.expectEachOnce();
    expect(true, scene.received.stream().allMatch(Pop::wasPopped), "all have a handle");
  }

  private void filters() throws Exception {
    Scene scene = new Scene("Tags", MessageRequestMode.POP);
    for (String tag : List.of("a", "b", "c", "b", "a", "b")) scene.send(tag);
    scene.consume("a || c", message -> true);
    scene.awaitAcknowledged();
    expect(List.of(0, 2, 4), scene.numbers(), "the messages");
  }

  private void retries() throws Exception {
    Scene scene = new Scene("Retried", MessageRequestMode.POP);
    SubscriptionGroupConfig config = new SubscriptionGroupConfig();
    config.setGroupName(scene.group);
    config.setRetryMaxTimes(2);
    for (String broker : brokers) admin.createAndUpdateSubscriptionGroupConfig(broker, config);
    scene.send("a");
    scene.consume("*", message -> false);
    scene.awaitAcknowledged();
    expect(List.of(0, 1, 2), scene.received.stream().map(MessageExt::getReconsumeTimes).collect(Collectors.toList()), "the attempts");
    String letters = MixAll.getDLQTopic(scene.group);
    Await.until(
        "there is one dead letter",
        () -> admin.examineTopicStats(letters).getOffsetTable().values().stream().mapToLong(one -> one.getMaxOffset()).sum() == 1);
  }

  private void showsProgress() throws Exception {
    Scene scene = new Scene("Progress", MessageRequestMode.POP);
    CountDownLatch shown = new CountDownLatch(1);
    for (int i = 0; i < 3; i++) scene.send("a");
    scene.consume("*", message -> waitFor(shown));
    Await.until("all are in flight", () -> scene.received.size() == 3);
    var stats = admin.examineConsumeStats(scene.group, scene.topic);
    expect(List.of(3L, 3L), List.of(stats.computeTotalDiff(), stats.computeInflightTotalDiff()), "lag and messages in flight");
    expect(1, admin.examineConsumerConnectionInfo(scene.group).getConnectionSet().size(), "the members");
    shown.countDown();
    scene.expectEachOnce();
  }

  /** The client implements no orderly POP. With such a listener it selects its queues itself, whatever the mode is. */
  private void keepsOrder() throws Exception {
    Scene scene = new Scene("Orderly", MessageRequestMode.POP);
    for (int i = 0; i < 6; i++) scene.send("a");
    DefaultMQPushConsumer consumer = scene.consumer("*");
    consumer.registerMessageListener(
        (MessageListenerOrderly)
            (messages, context) -> {
              scene.received.addAll(messages);
              return ConsumeOrderlyStatus.SUCCESS;
            });
    consumer.start();
    scene.expectEachOnce();
    expect(false, scene.received.stream().anyMatch(Pop::wasPopped), "one has a handle");
  }

  private void changesMode() throws Exception {
    Scene scene = new Scene("Changed", MessageRequestMode.PULL);
    for (int i = 0; i < 4; i++) scene.send("a");
    scene.consume("*", message -> true);
    scene.awaitAcknowledged();
    scene.setMode(MessageRequestMode.POP);
    var queues = scene.consumers.get(0).getDefaultMQPushConsumerImpl().getRebalanceImpl().getPopProcessQueueTable();
    Await.until("the member uses POP", () -> queues.size() == brokers.size());
    for (int i = 0; i < 4; i++) scene.send("a");
    scene.expectEachOnce();
    expect(4L, scene.received.stream().filter(Pop::wasPopped).count(), "messages with a handle");
  }

  /** Some messages are in flight during the whole failover. Their handles must stay valid, and nobody else may get them. */
  private void survivesFailover() throws Exception {
    Scene scene = new Scene("Failover", MessageRequestMode.POP);
    CountDownLatch killed = new CountDownLatch(1);
    for (int i = 0; i < 2; i++) scene.consume("*", message -> message.getTags().equals("fast") || waitFor(killed));
    for (int i = 0; i < 4; i++) scene.send("slow");
    Await.until("the slow messages are in flight", () -> scene.received.size() == 4);
    System.out.println("ready");
    while (System.in.available() == 0) scene.send("fast");
    new Scanner(System.in).nextLine();
    for (int i = 0; i < 20; i++) scene.send("fast");
    Await.until("all are received", () -> scene.received.size() >= scene.sent);
    killed.countDown();
    scene.expectEachOnce();
  }

  /** A topic and a consumer group. The body of each message is its number. */
  private final class Scene {
    final String topic;
    final String group;
    final Queue<MessageExt> received = new ConcurrentLinkedQueue<>();
    final List<DefaultMQPushConsumer> consumers = new ArrayList<>();
    int sent = 0;

    Scene(String name, MessageRequestMode mode) throws Exception {
      topic = "Pop" + name + "_" + Checks.uniqueName();
      group = "group_" + topic;
      if (brokers.isEmpty()) brokers.addAll(CommandUtil.fetchMasterAddrByClusterName(admin, CLUSTER));
      for (String broker : brokers) admin.createAndUpdateTopicConfig(broker, new TopicConfig(topic, 1, 1, 6));
      Await.until("the route is complete", () -> admin.examineTopicRouteInfo(topic).getQueueDatas().size() == brokers.size());
      setMode(mode);
    }

    void setMode(MessageRequestMode mode) throws Exception {
      for (String broker : brokers) admin.setMessageRequestMode(broker, topic, group, mode, 0, Clients.TIMEOUT_MS);
    }

    boolean send(String tag) throws Exception {
      producer.send(new Message(topic, tag, Integer.toString(sent).getBytes(StandardCharsets.UTF_8)));
      sent++;
      return true;
    }

    DefaultMQPushConsumer consumer(String tags) throws Exception {
      DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group, checks.requests, new AllocateMessageQueueAveragely());
      Clients.configure(consumer, namesrvAddr);
      consumer.setInstanceName(group + "_" + consumers.size());
      consumer.setClientRebalance(false);
      consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
      consumer.subscribe(topic, tags);
      // Seconds before a retry; by default 10, 30, 60 and so on.
      var delays = consumer.getDefaultMQPushConsumerImpl().getClass().getDeclaredField("popDelayLevel");
      delays.setAccessible(true);
      Arrays.fill((int[]) delays.get(consumer.getDefaultMQPushConsumerImpl()), 0);
      consumers.add(consumer);
      return consumer;
    }

    void consume(String tags, Predicate<MessageExt> handler) throws Exception {
      DefaultMQPushConsumer consumer = consumer(tags);
      consumer.registerMessageListener(
          (MessageListenerConcurrently)
              (messages, context) -> {
                received.addAll(messages);
                return handler.test(messages.get(0)) ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER;
              });
      consumer.start();
    }

    void awaitAcknowledged() throws Exception {
      Await.until(
          () -> sent + " messages are acknowledged; received " + numbers(),
          () -> {
            // A member that pulls would first commit after 10 s.
            for (DefaultMQPushConsumer consumer : consumers) consumer.getDefaultMQPushConsumerImpl().persistConsumerOffset();
            return Clients.committed(admin, group, topic) == sent;
          });
    }

    void expectEachOnce() throws Exception {
      awaitAcknowledged();
      expect(IntStream.range(0, sent).boxed().collect(Collectors.toList()), numbers(), "the messages");
      for (DefaultMQPushConsumer consumer : consumers) Clients.stop(consumer::shutdown);
    }

    List<Integer> numbers() {
      return received.stream().map(one -> Integer.valueOf(new String(one.getBody(), StandardCharsets.UTF_8))).sorted().collect(Collectors.toList());
    }
  }

  private static boolean wasPopped(MessageExt message) {
    return message.getProperty(MessageConst.PROPERTY_POP_CK) != null;
  }

  private static boolean waitFor(CountDownLatch latch) {
    try {
      latch.await();
      return true;
    } catch (InterruptedException interrupted) {
      return false;
    }
  }

  private static void expect(Object expected, Object actual, String what) {
    if (!expected.equals(actual)) throw new AssertionError(what + ": expected " + expected + ", got " + actual);
  }
}
