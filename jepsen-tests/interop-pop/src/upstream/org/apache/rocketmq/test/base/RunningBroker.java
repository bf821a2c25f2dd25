package org.apache.rocketmq.test.base;

import static org.awaitility.Awaitility.await;

import java.util.List;
import java.util.concurrent.Callable;
import org.apache.rocketmq.common.BrokerConfig;
import org.apache.rocketmq.common.MQVersion;
import org.apache.rocketmq.common.TopicConfig;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;
import org.apache.rocketmq.remoting.protocol.subscription.SubscriptionGroupConfig;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;
import org.apache.rocketmq.tools.command.CommandUtil;

/** A broker group of the cluster, with the methods of RocketMQ's broker object that the tests for POP call. */
public final class RunningBroker {
  private static final DefaultMQAdminExt ADMIN = BaseConf.getAdmin(BaseConf.NAMESRV_ADDR);

  static {
    System.setProperty(RemotingCommand.REMOTING_VERSION_KEY, Integer.toString(MQVersion.CURRENT_VERSION));
    unchecked(
        () -> {
          ADMIN.start();
          return null;
        });
  }

  private final String name;

  RunningBroker(String name) {
    this.name = name;
  }

  /** @param where a broker group, or the cluster */
  static List<RunningBroker> named(String where) {
    if (!where.equals(BaseConf.CLUSTER_NAME)) return List.of(new RunningBroker(where));
    return List.of(BaseConf.brokerController1, BaseConf.brokerController2);
  }

  public String getBrokerAddr() {
    return unchecked(() -> CommandUtil.fetchMasterAddrByBrokerName(ADMIN, name));
  }

  /** The tests choose between RocketMQ's ways to store acknowledgements here. Changes have no effect. */
  public BrokerConfig getBrokerConfig() {
    return new BrokerConfig();
  }

  public RunningBroker getConsumerOrderInfoManager() {
    return this;
  }

  /** Whether messages of a queue are in flight, so that an orderly POP gets no others. */
  public boolean checkBlock(String attemptId, String topic, String group, int queueId, long invisibleTime) {
    var queues = unchecked(() -> ADMIN.examineConsumeStats(group, topic).getOffsetTable());
    var offsets = queues.get(new MessageQueue(topic, name, queueId));
    return offsets.getPullOffset() > offsets.getConsumerOffset();
  }

  void create(SubscriptionGroupConfig group) {
    unchecked(
        () -> {
          ADMIN.createAndUpdateSubscriptionGroupConfig(getBrokerAddr(), group);
          return null;
        });
  }

  void create(TopicConfig topic) {
    unchecked(
        () -> {
          ADMIN.createAndUpdateTopicConfig(getBrokerAddr(), topic);
          return null;
        });
    await()
        .ignoreExceptions()
        .until(() -> ADMIN.examineTopicRouteInfo(topic.getTopicName()).getQueueDatas().stream().anyMatch(one -> one.getBrokerName().equals(name)));
  }

  private static <Result> Result unchecked(Callable<Result> call) {
    try {
      return call.call();
    } catch (Exception error) {
      throw new IllegalStateException(error);
    }
  }
}
