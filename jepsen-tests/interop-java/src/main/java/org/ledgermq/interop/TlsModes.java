package org.ledgermq.interop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;

/** Producers and consumers with and without TLS in a cluster whose TLS mode is permissive. Arguments: name server, a topic. */
public final class TlsModes {
  private static final int MESSAGES = 16;

  private TlsModes() {}

  public static void main(String[] args) {
    Checks checks = new Checks("TlsModes");
    checks.check("permissive TLS, producer and consumer use it", () -> exchange(args[0], args[1], true, true));
    checks.check("permissive TLS, only the producer uses it", () -> exchange(args[0], args[1], true, false));
    checks.check("permissive TLS, only the consumer uses it", () -> exchange(args[0], args[1], false, true));
    checks.end();
  }

  private static void exchange(String namesrvAddr, String topic, boolean producerTls, boolean consumerTls) throws Exception {
    String name = Checks.uniqueName();
    Set<String> received = ConcurrentHashMap.newKeySet();
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer("consumer_" + name);
    Clients.configure(consumer, namesrvAddr);
    // Clients with the same instance name share their connections.
    consumer.setInstanceName("consumer_" + name);
    consumer.setUseTLS(consumerTls);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener(
        (MessageListenerConcurrently)
            (messages, context) -> {
              messages.forEach(message -> received.add(new String(message.getBody(), UTF_8)));
              return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            });
    consumer.start();
    DefaultMQProducer producer = new DefaultMQProducer("producer_" + name);
    producer.setInstanceName("producer_" + name);
    producer.setUseTLS(producerTls);
    Clients.start(producer, namesrvAddr);
    Set<String> sent = new HashSet<>();
    for (int number = 0; number < MESSAGES; number++) {
      String body = name + ":" + number;
      producer.send(new Message(topic, body.getBytes(UTF_8)));
      sent.add(body);
    }
    Await.until("the consumer has every message", () -> received.containsAll(sent));
    Clients.stop(producer::shutdown, consumer::shutdown);
  }
}
