package org.ledgermq.interop;

/** The commands of mqadmin for parts of RocketMQ that LedgerMQ does not have. */
final class InapplicableCommands {
  private InapplicableCommands() {}

  interface Runner {
    void answered(String command, String... options);
  }

  /** @param broker address of a master */
  static void runAll(Runner runner, String namesrvAddr, String cluster, String broker, String topic, String group) {
    if (Mqadmin.OLD) {
      runner.answered("updateAclConfig", "-c", cluster, "-a", "accessKey", "-s", "secretKey");
      runner.answered("deleteAclConfig", "-c", cluster, "-a", "accessKey");
      runner.answered("clusterAclConfigVersion", "-c", cluster);
      runner.answered("updateGlobalWhiteAddr", "-c", cluster, "-g", "10.0.0.1");
      return;
    }
    runner.answered("addBroker", "-c", broker, "-b", "broker.conf");
    runner.answered("removeBroker", "-c", broker, "-b", cluster + ":broker-a:0");
    runner.answered("resetMasterFlushOffset", "-b", broker, "-o", "0");
    runner.answered("getBrokerEpoch", "-c", cluster);
    runner.answered("getControllerMetaData", "-a", namesrvAddr);
    runner.answered("getControllerConfig", "-a", namesrvAddr);
    runner.answered("updateControllerConfig", "-a", namesrvAddr, "-k", "key", "-v", "value");
    runner.answered("getSyncStateSet", "-a", namesrvAddr, "-c", cluster);
    runner.answered("electMaster", "-a", namesrvAddr, "-b", "1", "-bn", "broker-a", "-c", cluster);
    runner.answered("cleanBrokerMetadata", "-a", namesrvAddr, "-bn", "broker-a", "-c", cluster, "-l");
    runner.answered("updateStaticTopic", "-t", topic + "_static", "-qn", "4", "-c", cluster);
    runner.answered("getColdDataFlowCtrInfo", "-c", cluster);
    runner.answered("updateColdDataFlowCtrGroupConfig", "-c", cluster, "-g", group, "-v", "1");
    runner.answered("removeColdDataFlowCtrGroupConfig", "-c", cluster, "-g", group);
    runner.answered("setCommitLogReadAheadMode", "-c", cluster, "-m", "0");
    runner.answered("checkRocksdbCqWriteProgress", "-c", cluster, "-n", namesrvAddr);
    runner.answered("rocksDBConfigToJson", "-c", cluster, "-n", namesrvAddr, "-t", "topics");
  }
}
