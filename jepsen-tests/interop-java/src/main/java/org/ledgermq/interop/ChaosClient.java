package org.ledgermq.interop;

import com.alibaba.fastjson.JSON;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.hook.SendMessageContext;
import org.apache.rocketmq.client.hook.SendMessageHook;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageAccessor;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;

/**
 * Executes the calls that it reads from the standard input, one per line with fields separated by tabs, and prints results as
 * JSON, one per line. What a listener returns is decided by the other side: this program prints a question and waits for the answer.
 *
 * <pre>
 * send CALL TOPIC BODY BROKER|"" QUEUE_ID DELAY_MS OBJECT|""
 *                                                      {"call", "attempts"} with "status" and "offset", or "error"
 * transaction CALL TOPIC BODY                          the same; questions of type "execute" and "check"
 * join CALL MEMBER GROUP TOPIC ORDERLY                 {"call"}; questions of type "deliver"
 * leave CALL MEMBER                                    {"call"}
 * answer QUESTION VALUE
 * </pre>
 *
 * <p>Arguments: name server address, interval of offset commits, and time until a suspended queue continues, in milliseconds. Ends with
 * the input.
 */
public final class ChaosClient {
  /** Clients learn of a new master when they refresh their routes. */
  private static final int REFRESH_MS = 1_000;
  private static final int REBALANCE_MS = 2_000;

  private final String namesrvAddr;
  private final int persistMs;
  private final int suspendMs;
  private final ExecutorService calls = Executors.newCachedThreadPool();
  private final Map<Long, CompletableFuture<String>> questions = new ConcurrentHashMap<>();
  private final Map<String, DefaultMQPushConsumer> members = new ConcurrentHashMap<>();
  private final Map<String, Message> objects = new ConcurrentHashMap<>();
  private final ThreadLocal<Integer> attempts = ThreadLocal.withInitial(() -> 0);
  private final AtomicLong asked = new AtomicLong();
  private final DefaultMQProducer producer;
  private final TransactionMQProducer transactions;

  private ChaosClient(String namesrvAddr, int persistMs, int suspendMs) throws Exception {
    this.namesrvAddr = namesrvAddr;
    this.persistMs = persistMs;
    this.suspendMs = suspendMs;
    producer = new DefaultMQProducer("chaos_producers");
    transactions = new TransactionMQProducer("chaos_transaction_producers");
    transactions.setTransactionListener(new AskingListener());
    for (DefaultMQProducer one : new DefaultMQProducer[] {producer, transactions}) {
      one.setNamesrvAddr(namesrvAddr);
      one.setInstanceName(one.getProducerGroup());
      one.setPollNameServerInterval(REFRESH_MS);
      one.setHeartbeatBrokerInterval(REFRESH_MS);
      one.getDefaultMQProducerImpl().registerSendMessageHook(new AttemptCounter());
      one.start();
    }
  }

  public static void main(String[] args) throws Exception {
    System.setProperty("rocketmq.client.rebalance.waitInterval", Integer.toString(REBALANCE_MS));
    ChaosClient client = new ChaosClient(args[0], Integer.parseInt(args[1]), Integer.parseInt(args[2]));
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] fields = line.split("\t", -1);
      if (fields[0].equals("answer")) {
        client.questions.remove(Long.parseLong(fields[1])).complete(fields[2]);
      } else {
        client.calls.execute(() -> client.call(fields));
      }
    }
    // The threads of the client would keep the process alive.
    System.exit(0);
  }

  private void call(String[] fields) {
    Map<String, Object> result = new LinkedHashMap<>();
    result.put("call", Long.parseLong(fields[1]));
    try {
      switch (fields[0]) {
        case "send":
          describe(result, send(fields));
          break;
        case "transaction":
          describe(result, transactions.sendMessageInTransaction(message(fields[2], fields[3]), null));
          break;
        case "join":
          join(fields[2], fields[3], fields[4], Boolean.parseBoolean(fields[5]));
          break;
        case "leave":
          members.remove(fields[2]).shutdown();
          break;
        default:
          throw new IllegalArgumentException(fields[0]);
      }
    } catch (Exception error) {
      result.put("error", error.getCause() == null ? error.toString() : error + "\nCaused by: " + error.getCause());
    }
    result.put("attempts", attempts.get());
    attempts.remove();
    print(result);
  }

  private SendResult send(String[] fields) throws Exception {
    Message message = message(fields[2], fields[3]);
    if (!fields[7].isEmpty()) {
      objects.putIfAbsent(fields[7], message);
      message = objects.get(fields[7]);
      message.setBody(fields[3].getBytes(StandardCharsets.UTF_8));
    }
    String brokerName = fields[4];
    if (!fields[6].equals("0")) {
      MessageAccessor.putProperty(message, "TIMER_DELAY_MS", fields[6]);
    }
    if (brokerName.isEmpty()) {
      return producer.send(message);
    }
    return producer.send(message, new MessageQueue(fields[2], brokerName, Integer.parseInt(fields[5])));
  }

  private void join(String member, String group, String topic, boolean orderly) throws Exception {
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group);
    consumer.setNamesrvAddr(namesrvAddr);
    consumer.setInstanceName(member);
    consumer.setPollNameServerInterval(REFRESH_MS);
    consumer.setHeartbeatBrokerInterval(REFRESH_MS);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.setPersistConsumerOffsetInterval(persistMs);
    consumer.setSuspendCurrentQueueTimeMillis(suspendMs);
    consumer.setConsumeMessageBatchMaxSize(1);
    consumer.subscribe(topic, "*");
    if (orderly) {
      consumer.registerMessageListener(
          (MessageListenerOrderly)
              (messages, context) ->
                  consumed(member, messages.get(0), context.getMessageQueue())
                      ? ConsumeOrderlyStatus.SUCCESS
                      : ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT);
    } else {
      consumer.registerMessageListener(
          (MessageListenerConcurrently)
              (messages, context) ->
                  consumed(member, messages.get(0), context.getMessageQueue())
                      ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS
                      : ConsumeConcurrentlyStatus.RECONSUME_LATER);
    }
    members.put(member, consumer);
    consumer.start();
  }

  private boolean consumed(String member, MessageExt message, MessageQueue queue) {
    Map<String, Object> question = new LinkedHashMap<>();
    question.put("type", "deliver");
    question.put("member", member);
    question.put("brokerName", queue.getBrokerName());
    question.put("topic", queue.getTopic());
    question.put("queueId", queue.getQueueId());
    question.put("offset", message.getQueueOffset());
    question.put("times", message.getReconsumeTimes());
    question.put("body", new String(message.getBody(), StandardCharsets.UTF_8));
    return Boolean.parseBoolean(ask(question));
  }

  /** The client calls it for each attempt, in the thread of the send. */
  private final class AttemptCounter implements SendMessageHook {
    @Override
    public String hookName() {
      return "attempts";
    }

    @Override
    public void sendMessageBefore(SendMessageContext context) {
      attempts.set(attempts.get() + 1);
    }

    @Override
    public void sendMessageAfter(SendMessageContext context) {}
  }

  /** Both kinds of questions about a local transaction. */
  private final class AskingListener implements TransactionListener {
    @Override
    public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
      return decide("execute", message);
    }

    @Override
    public LocalTransactionState checkLocalTransaction(MessageExt message) {
      return decide("check", message);
    }

    private LocalTransactionState decide(String type, Message message) {
      Map<String, Object> question = new LinkedHashMap<>();
      question.put("type", type);
      question.put("body", new String(message.getBody(), StandardCharsets.UTF_8));
      return LocalTransactionState.valueOf(ask(question));
    }
  }

  private String ask(Map<String, Object> question) {
    long number = asked.incrementAndGet();
    CompletableFuture<String> answer = new CompletableFuture<>();
    questions.put(number, answer);
    question.put("question", number);
    print(question);
    return answer.join();
  }

  private static Message message(String topic, String body) {
    return new Message(topic, body.getBytes(StandardCharsets.UTF_8));
  }

  private static void describe(Map<String, Object> result, SendResult stored) {
    result.put("status", stored.getSendStatus().toString());
    result.put("offset", stored.getQueueOffset());
  }

  private static void print(Map<String, Object> line) {
    System.out.println(JSON.toJSONString(line));
  }
}
