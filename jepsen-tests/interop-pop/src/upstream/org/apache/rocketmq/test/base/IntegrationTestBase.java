package org.apache.rocketmq.test.base;

import org.apache.rocketmq.common.TopicConfig;
import org.apache.rocketmq.common.attribute.CQType;
import org.apache.rocketmq.common.attribute.TopicMessageType;

/** Replaces RocketMQ's class of this name; see BaseConf. */
public final class IntegrationTestBase {
  private IntegrationTestBase() {}

  /** @param where a broker group, or the cluster */
  public static void initTopic(String topic, String namesrvAddr, String where, int queues, CQType queueType, TopicMessageType type) {
    TopicConfig config = new TopicConfig(topic, queues, queues, 6);
    config.getAttributes().put("+message.type", type.name());
    for (RunningBroker broker : RunningBroker.named(where)) broker.create(config);
  }

  public static void initTopic(String topic, String namesrvAddr, String where, CQType queueType) {
    initTopic(topic, namesrvAddr, where, 8, queueType, TopicMessageType.NORMAL);
  }
}
