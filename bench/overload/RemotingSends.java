import java.util.concurrent.Semaphore;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.remoting.exception.RemotingTooMuchRequestException;

/** Asynchronous sends of RocketMQ's remoting client, without compression. */
public final class RemotingSends {
    public static void main(String[] args) throws Exception {
        DefaultMQProducer producer = new DefaultMQProducer("bench_overload");
        producer.setNamesrvAddr(args[0]);
        producer.setCompressMsgBodyOverHowmuch(Integer.MAX_VALUE);
        if (System.getProperty("timeout") != null) producer.setSendMsgTimeout(Integer.getInteger("timeout"));
        producer.start();
        byte[] body = Sends.body(args[2]);
        Sends sends = new Sends(error -> error instanceof RemotingTooMuchRequestException
            || error instanceof MQBrokerException && !error.getMessage().contains("[UNKNOWN_OUTCOME]"));
        Semaphore room = new Semaphore(Integer.getInteger("inFlight", Integer.MAX_VALUE));
        SendCallback callback = new SendCallback() {
            @Override
            public void onSuccess(SendResult result) {
                sends.ended(null);
                room.release();
            }

            @Override
            public void onException(Throwable error) {
                sends.ended(error);
                room.release();
            }
        };
        // The first send loads classes and connects.
        producer.send(new Message(args[1], body), 30_000);
        sends.serve(() -> {
            room.acquire();
            try {
                producer.send(new Message(args[1], body), callback);
            } catch (Exception error) {
                room.release();
                throw error;
            }
        });
    }
}
