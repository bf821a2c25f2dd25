package org.ledgermq.interop;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;

/**
 * A consumer whose group has committed 10 of 100 messages asks for its offset while the broker group has no master. Before that
 * request the program prints "suspended", and waits for the end of its standard input.
 *
 * <p>Arguments: name server address, topic.
 */
public final class NoMaster {
  private static final int MESSAGES = 100;
  private static final int COMMITTED = 10;

  private static final int GET_MAX_OFFSET = 30;

  private NoMaster() {}

  public static void main(String[] args) throws Exception {
    String topic = args[1];
    String group = "group_" + topic;
    DefaultMQProducer producer = new DefaultMQProducer("producer_" + topic);
    producer.setDefaultTopicQueueNums(1);
    Clients.start(producer, args[0]);
    MessageQueue queue = null;
    for (int i = 0; i < MESSAGES; i++) {
      queue = producer.send(new Message(topic, ("m-" + i).getBytes(StandardCharsets.UTF_8))).getMessageQueue();
      if (i >= COMMITTED) Events.expected(topic, "m-" + i);
    }
    DefaultMQAdminExt admin = Clients.admin("admin_" + topic, args[0]);
    Await.until("the topic has a route", () -> admin.examineTopicRouteInfo(topic) != null);
    String master = admin.examineTopicRouteInfo(topic).getBrokerDatas().get(0).selectBrokerAddr();
    admin.updateConsumeOffset(master, group, queue, COMMITTED);

    Set<String> received = ConcurrentHashMap.newKeySet();
    AtomicBoolean skipped = new AtomicBoolean();
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group, skipsOf(skipped), afterOutage(topic));
    // With the default interval of route refreshes, the consumer still knows the address of the master.
    consumer.setNamesrvAddr(args[0]);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener(
        (MessageListenerConcurrently)
            (messages, context) -> {
              for (MessageExt message : messages) {
                Events.received(topic, Events.payload(message));
                received.add(Events.payload(message));
              }
              return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            });
    consumer.start();
    Await.until("the messages are received", () -> skipped.get() || received.size() >= MESSAGES - COMMITTED);
    if (skipped.get()) {
      Events.failed(new Message(topic, new byte[0]), new IllegalStateException("the consumer asked for the end of the queue"));
    }
    System.exit(0);
  }

  /** Waits for the outage when the queue is first assigned. The next request is the query of its offset. */
  private static AllocateMessageQueueAveragely afterOutage(String topic) {
    return new AllocateMessageQueueAveragely() {
      private final AtomicBoolean begun = new AtomicBoolean();

      @Override
      public List<MessageQueue> allocate(String group, String id, List<MessageQueue> queues, List<String> ids) {
        if (queues.get(0).getTopic().equals(topic) && !begun.getAndSet(true)) {
          Events.suspended(topic, "", "");
          try {
            System.in.readAllBytes();
          } catch (IOException error) {
            throw new UncheckedIOException(error);
          }
        }
        return super.allocate(group, id, queues, ids);
      }
    };
  }

  /** Notices a request for the end of a queue, at which the consumer would start. */
  private static RPCHook skipsOf(AtomicBoolean skipped) {
    return new RPCHook() {
      @Override
      public void doBeforeRequest(String address, RemotingCommand request) {
        if (request.getCode() == GET_MAX_OFFSET) skipped.set(true);
      }

      @Override
      public void doAfterResponse(String address, RemotingCommand request, RemotingCommand response) {}
    };
  }
}
