package org.apache.rocketmq.test.offset;

/** PopConsumerRetryIT names its logger after RocketMQ's class of this name, which needs RocketMQ's broker. */
public final class OffsetResetIT {}
