import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.message.Message;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.java.exception.TooManyRequestsException;

/** Asynchronous sends of RocketMQ's gRPC SDK, without TLS. */
public final class GrpcSends {
    public static void main(String[] args) throws Exception {
        ClientServiceProvider provider = ClientServiceProvider.loadService();
        ClientConfiguration configuration = ClientConfiguration.newBuilder().setEndpoints(args[0]).enableSsl(false).build();
        Producer producer = provider.newProducerBuilder().setClientConfiguration(configuration).setTopics(args[1]).build();
        Message message = provider.newMessageBuilder().setTopic(args[1]).setBody(Sends.body(args[2])).build();
        Sends sends = new Sends(error -> error instanceof TooManyRequestsException);
        sends.serve(() -> producer.sendAsync(message).whenComplete((receipt, error) -> sends.ended(error)));
    }
}
