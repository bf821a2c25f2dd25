package org.ledgermq.interop;

import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;

/** Settings for the clients of checks that are not about the default timeouts and intervals. */
final class Clients {
  /** The default of 3 s is shorter than a process may stall on a busy machine. */
  static final int TIMEOUT_MS = 30_000;

  static final int INTERVAL_MS = 1_000;

  static {
    // The client reads it when the first producer or consumer starts. The default is 20 s.
    System.setProperty("rocketmq.client.rebalance.waitInterval", Integer.toString(INTERVAL_MS));
    // The client reads it when it first needs a connection. It also applies to mqadmin. The default is 3 s.
    System.setProperty("com.rocketmq.remoting.client.connect.timeout", Integer.toString(TIMEOUT_MS));
  }

  private Clients() {}

  /** Configures and starts a producer. */
  static DefaultMQProducer start(DefaultMQProducer producer, String namesrvAddr) throws Exception {
    producer.setNamesrvAddr(namesrvAddr);
    producer.setMqClientApiTimeout(TIMEOUT_MS);
    producer.setSendMsgTimeout(TIMEOUT_MS);
    return WarmProducer.start(producer);
  }

  /**
   * Configures a consumer, which then finds new queues within seconds.
   *
   * <p>A push consumer raises the version of its subscription when it gets queues, and announces it in a heartbeat. It skips
   * that heartbeat if another one is being sent. As in RocketMQ, brokers then reject its pulls until the next heartbeat, by
   * default for 30 s. 5.x often does this, because its first rebalance and its first periodic heartbeat are both due after 1 s.
   */
  static void configure(ClientConfig consumer, String namesrvAddr) {
    consumer.setNamesrvAddr(namesrvAddr);
    consumer.setMqClientApiTimeout(TIMEOUT_MS);
    consumer.setHeartbeatBrokerInterval(INTERVAL_MS);
    consumer.setPollNameServerInterval(INTERVAL_MS);
  }

  /** Shuts clients down in the background, because 5.x takes up to 3 s for each. */
  static void stop(Runnable... shutdowns) {
    for (Runnable shutdown : shutdowns) new Thread(shutdown).start();
  }

  /** Starts an administration client. */
  static DefaultMQAdminExt admin(String name, String namesrvAddr) throws Exception {
    DefaultMQAdminExt admin = Users.secure(new DefaultMQAdminExt(Users.hook(Users.MONITOR), TIMEOUT_MS));
    admin.setAdminExtGroup(name);
    admin.setNamesrvAddr(namesrvAddr);
    admin.setInstanceName(name);
    admin.setMqClientApiTimeout(TIMEOUT_MS);
    admin.start();
    return admin;
  }

  /** The number of messages of a topic that the brokers have stored as consumed by a group. */
  static long committed(DefaultMQAdminExt admin, String group, String topic) throws Exception {
    var queues = admin.examineConsumeStats(group, topic).getOffsetTable().values();
    return queues.stream().mapToLong(queue -> queue.getConsumerOffset()).sum();
  }
}
