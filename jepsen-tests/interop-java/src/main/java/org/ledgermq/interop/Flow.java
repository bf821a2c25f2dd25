package org.ledgermq.interop;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * A steady flow of messages through an official producer and an official push consumer, both with default settings: one
 * synchronous send after the other. Prints every result and every received message (see {@link Events}).
 *
 * <p>Arguments: name server address, topic, pause between sends in milliseconds. Sends until the standard input ends,
 * and then waits until the consumer has received all acknowledged messages. System properties: "flow.drainMs" limits that wait;
 * "flow.tuned=true" gives the consumer the settings of {@link Clients}, whose connect timeout also applies to the producer.
 */
public final class Flow {
  private static final long DRAIN_MS = Long.getLong("flow.drainMs", 60_000);
  private static final Set<String> ACKNOWLEDGED = ConcurrentHashMap.newKeySet();
  private static final Set<String> RECEIVED = ConcurrentHashMap.newKeySet();

  private Flow() {}

  public static void main(String[] args) throws Exception {
    String namesrvAddr = args[0];
    String topic = args[1];
    int pause = Integer.parseInt(args[2]);
    DefaultMQProducer producer = new DefaultMQProducer("flow_producer_" + topic);
    producer.setNamesrvAddr(namesrvAddr);
    producer.setInstanceName("producer_" + topic);
    // Before the first client starts, because Clients sets a property that it reads.
    DefaultMQPushConsumer consumer = consumer(namesrvAddr, topic);
    WarmProducer.start(producer);
    send(producer, topic, 0);
    consumer.start();
    Thread input = new Thread(Flow::awaitEndOfInput);
    input.start();
    for (int i = 1; input.isAlive(); i++) {
      send(producer, topic, i);
      Thread.sleep(pause);
    }
    long deadline = System.currentTimeMillis() + DRAIN_MS;
    while (!RECEIVED.containsAll(ACKNOWLEDGED) && System.currentTimeMillis() < deadline) {
      Thread.sleep(50);
    }
    consumer.shutdown();
    producer.shutdown();
    System.exit(ACKNOWLEDGED.isEmpty() ? 1 : 0);
  }

  private static void awaitEndOfInput() {
    try {
      while (System.in.read() != -1) {
        // Nothing is sent to this program.
      }
    } catch (IOException error) {
      error.printStackTrace();
    }
  }

  private static DefaultMQPushConsumer consumer(String namesrvAddr, String topic) throws Exception {
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer("flow_consumer_" + topic);
    consumer.setNamesrvAddr(namesrvAddr);
    if (Boolean.getBoolean("flow.tuned")) Clients.configure(consumer, namesrvAddr);
    consumer.setInstanceName("consumer_" + topic);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener(
        (MessageListenerConcurrently)
            (messages, context) -> {
              for (MessageExt message : messages) {
                Events.received(message.getTopic(), Events.payload(message));
                RECEIVED.add(Events.payload(message));
              }
              return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            });
    return consumer;
  }

  private static void send(DefaultMQProducer producer, String topic, int number) {
    Message message = new Message(topic, ("flow-" + number).getBytes(StandardCharsets.UTF_8));
    try {
      SendResult result = producer.send(message);
      if (result.getSendStatus() == SendStatus.SEND_OK) {
        ACKNOWLEDGED.add(Events.payload(message));
        Events.acknowledged(message, result.getMsgId());
      } else {
        Events.failed(message, new IllegalStateException(result.getSendStatus().toString()));
      }
    } catch (Exception error) {
      Events.failed(message, error);
    }
  }
}
