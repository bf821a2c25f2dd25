import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/** RocketMQ's remoting client with its default settings, for RocketMQ and LedgerMQ alike. */
public final class RocketMQLoad implements Turns.Library {
    public static void main(String[] args) {
        Turns.serve(new RocketMQLoad());
    }

    @Override
    public Turns.Sender sender(String address, String topic, String variant) throws Exception {
        DefaultMQProducer producer = new DefaultMQProducer("bench");
        producer.setNamesrvAddr(address);
        producer.start();
        return new Turns.Sender() {
            @Override
            public void send(byte[] body) throws Exception {
                Exception error = errorOf(producer.send(new Message(topic, body)));
                if (error != null) throw error;
            }

            @Override
            public void send(byte[] body, int count, Consumer<Throwable> done) throws Exception {
                SendCallback callback = new SendCallback() {
                    @Override
                    public void onSuccess(SendResult result) {
                        done.accept(errorOf(result));
                    }

                    @Override
                    public void onException(Throwable error) {
                        done.accept(error);
                    }
                };
                if (count == 1) {
                    producer.send(new Message(topic, body), callback);
                    return;
                }
                List<Message> messages = new ArrayList<>(count);
                for (int i = 0; i < count; i++) messages.add(new Message(topic, body));
                producer.send(messages, callback);
            }

            @Override
            public void close() {
                producer.shutdown();
            }
        };
    }

    @Override
    public AutoCloseable subscribe(String address, String topic, String group, int pullBatchSize, Consumer<byte[]> handler) throws Exception {
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group);
        consumer.setNamesrvAddr(address);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        if (pullBatchSize > 0) consumer.setPullBatchSize(pullBatchSize);
        consumer.subscribe(topic, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            for (MessageExt message : messages) handler.accept(message.getBody());
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
        return consumer::shutdown;
    }

    /** Any other status means that the message lacks a sync or a copy. */
    private static Exception errorOf(SendResult result) {
        return result.getSendStatus() == SendStatus.SEND_OK ? null : new IllegalStateException(result.getSendStatus().name());
    }
}
