package org.ledgermq.interop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.TopicConfig;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageRequestMode;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;
import org.apache.rocketmq.tools.command.CommandUtil;

/** Priorities and deduplication keys in topics of one broker group, with a client from 5.4. Argument: name server address. */
public final class Priorities {
  private static final int LEVELS = 4;

  private final String namesrvAddr;
  private final DefaultMQAdminExt admin;
  private final DefaultMQProducer producer;
  private final String broker;

  private Priorities(String namesrvAddr) throws Exception {
    this.namesrvAddr = namesrvAddr;
    this.admin = Clients.admin("priorities_" + Checks.uniqueName(), namesrvAddr);
    this.producer = Clients.start(Users.producer("priorities"), namesrvAddr);
    this.broker = CommandUtil.fetchMasterAddrByClusterName(admin, "DefaultCluster").iterator().next();
  }

  public static void main(String[] args) throws Exception {
    Priorities program = new Priorities(args[0]);
    Checks checks = new Checks("priorities");
    checks.check("POP, the highest priority first", program::popsHighestFirst);
    checks.check("a deduplication key is stored once", program::storesKeyOnce);
    checks.end();
  }

  private void popsHighestFirst() throws Exception {
    String topic = topicWith("+message.type", "PRIORITY");
    for (int priority : List.of(0, 2, 9, 0, 1)) {
      Message message = new Message(topic, "body".getBytes(UTF_8));
      message.setPriority(priority);
      expect(Math.min(priority, LEVELS - 1), producer.send(message).getMessageQueue().getQueueId(), "the queue");
    }
    admin.setMessageRequestMode(broker, topic, topic, MessageRequestMode.POP, 0, Clients.TIMEOUT_MS);
    List<Integer> received = new CopyOnWriteArrayList<>();
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(topic);
    Clients.configure(consumer, namesrvAddr);
    consumer.setClientRebalance(false);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.setConsumeThreadMin(1);
    consumer.setConsumeThreadMax(1);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener(
        (MessageListenerConcurrently)
            (messages, context) -> {
              received.add(messages.get(0).getPriority());
              return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            });
    consumer.start();
    Await.until("all are acknowledged", () -> Clients.committed(admin, topic, topic) == 5);
    expect(List.of(9, 2, 1, 0, 0), received, "the priorities");
  }

  /** The producer chooses another queue for each send. */
  private void storesKeyOnce() throws Exception {
    String topic = topicWith("+deduplication.window", "1h");
    SendResult first = sendKeyed(topic);
    for (int i = 0; i < LEVELS; i++) {
      SendResult again = sendKeyed(topic);
      expect(first.getOffsetMsgId(), again.getOffsetMsgId(), "the id");
      expect(first.getMessageQueue(), again.getMessageQueue(), "the queue");
    }
    var queues = admin.examineTopicStats(topic).getOffsetTable().values();
    expect(1L, queues.stream().mapToLong(queue -> queue.getMaxOffset()).sum(), "stored messages");
  }

  private SendResult sendKeyed(String topic) throws Exception {
    Message message = new Message(topic, "body".getBytes(UTF_8));
    message.putUserProperty("DEDUP_KEY", "order-7");
    return producer.send(message);
  }

  private String topicWith(String attribute, String value) throws Exception {
    String topic = "Jobs_" + Checks.uniqueName();
    TopicConfig config = new TopicConfig(topic, LEVELS, LEVELS, 6);
    config.getAttributes().put(attribute, value);
    admin.createAndUpdateTopicConfig(broker, config);
    Await.until("the topic has a route", () -> admin.examineTopicRouteInfo(topic) != null);
    return topic;
  }

  private static void expect(Object expected, Object actual, String what) {
    if (!expected.equals(actual)) throw new AssertionError(what + ": expected " + expected + ", got " + actual);
  }
}
