package org.apache.rocketmq.test.base;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.rocketmq.test.client.rmq.RMQNormalProducer;
import org.apache.rocketmq.test.clientinterface.AbstractMQProducer;
import org.apache.rocketmq.test.clientinterface.MQConsumer;
import org.apache.rocketmq.test.util.MQRandomUtils;
import org.apache.rocketmq.remoting.protocol.subscription.SubscriptionGroupConfig;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;

/** Replaces the base class of RocketMQ's tests, which starts its brokers, by one for the cluster in the property interop.namesrv. */
public class BaseConf {
  public static final String NAMESRV_ADDR = System.getProperty("interop.namesrv");
  protected static final String CLUSTER_NAME = "DefaultCluster";
  protected static final String BROKER1_NAME = "broker-a";
  protected static final String BROKER2_NAME = "broker-b";

  protected static final RunningBroker brokerController1 = new RunningBroker(BROKER1_NAME);
  protected static final RunningBroker brokerController2 = new RunningBroker(BROKER2_NAME);
  protected static final List<Object> mqClients = new CopyOnWriteArrayList<>();

  public static String initConsumerGroup() {
    SubscriptionGroupConfig config = new SubscriptionGroupConfig();
    config.setGroupName(MQRandomUtils.getRandomConsumerGroup());
    for (RunningBroker broker : RunningBroker.named(CLUSTER_NAME)) broker.create(config);
    return config.getGroupName();
  }

  public static DefaultMQAdminExt getAdmin(String namesrvAddr) {
    DefaultMQAdminExt admin = new DefaultMQAdminExt();
    admin.setNamesrvAddr(namesrvAddr);
    admin.setInstanceName("admin_" + System.nanoTime());
    return admin;
  }

  public static RMQNormalProducer getProducer(String namesrvAddr, String topic) {
    RMQNormalProducer producer = new RMQNormalProducer(namesrvAddr, topic, false);
    mqClients.add(producer);
    return producer;
  }

  /** In the background, because a client takes up to 3 s. */
  public static void shutdown() {
    for (Object client : mqClients) {
      if (client instanceof AbstractMQProducer) new Thread(((AbstractMQProducer) client)::shutdown).start();
      else if (client instanceof MQConsumer) new Thread(((MQConsumer) client)::shutdown).start();
    }
    mqClients.clear();
  }
}
