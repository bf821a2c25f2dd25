package org.ledgermq.interop;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.impl.MQClientAPIImpl;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.MixAll;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;

/**
 * Runs every command of mqadmin, as an operator would, while a producer and a consumer are connected. Each command is a check of
 * its own; the last check fails if mqadmin has a command that was not run.
 *
 * <p>Arguments: name server address; "print" to print the output of each command.
 */
public final class Commands {
  private static final String CLUSTER = "DefaultCluster";
  private static final int MESSAGES = 20;
  /** Read files of RocketMQ's own broker, without any server. */
  private static final Set<String> OFFLINE =
      Set.of("dumpCompactionLog", "exportMetadataInRocksDB", "exportPopRecord", "remappingStaticTopic");
  /** clusterRT repeats its output until it is interrupted. Each round ends with this row. */
  private static final Pattern LAST_ROW = Pattern.compile("broker-b .*\n");
  private static final int GROUPS = 2;
  /** Fields that mqadmin itself does not set. */
  private static final Pattern UNSET = Pattern.compile(
          "(recallHandle|[a-z]+RetryPolicy|subscriptionDataSet|exceptionDesc|remark)=null|transactionId='null'");
  private static final Pattern STACK_TRACE = Pattern.compile("\n\\s+at \\S+\\(");
  private static final Pattern NOT_SUPPORTED = Pattern.compile("CODE: 3 +DESC: ([^\n]+)");

  private final Checks checks = new Checks("mqadmin");
  private final Mqadmin mqadmin;
  private final boolean prints;
  private final String run = Checks.uniqueName();
  private final String topic = "Commands_" + run;
  private final String traceTopic = "CommandsTrace_" + run;
  private final String group = "commands_group_" + run;
  private final String producerGroup = "commands_producer_" + run;
  private final Set<String> ran = new TreeSet<>();
  private final Set<String> consumed = ConcurrentHashMap.newKeySet();
  private final String namesrvAddr;
  /** Finds out whether the cluster is ready for the next command. */
  private final DefaultMQAdminExt admin;
  private DefaultMQProducer producer;
  private DefaultMQPushConsumer consumer;
  private SendResult first;
  private String broker = "";
  /** The master that has the first message. */
  private String holder = "";

  private Commands(String namesrvAddr, boolean prints) throws Exception {
    this.namesrvAddr = namesrvAddr;
    this.prints = prints;
    this.mqadmin = new Mqadmin(namesrvAddr, checks.requests);
    this.admin = Clients.admin("commands_" + run, namesrvAddr);
  }

  public static void main(String[] args) throws Exception {
    try {
      new Commands(args[0], args.length > 1).runAll();
    } catch (Exception error) {
      // The threads of the clients would keep the process alive.
      System.out.println("FAILED the program Commands runs to its end: " + Checks.describe(error));
      System.exit(1);
    }
  }

  private void runAll() throws Exception {
    topics();
    checks.check("clients that mqadmin finds", this::connect);
    cluster();
    clients();
    messages();
    tools();
    settings();
    if (!Mqadmin.OLD) users();
    InapplicableCommands.runAll(this::answered, namesrvAddr, CLUSTER, broker, topic, group);
    checks.check("clients that mqadmin finds stop", this::disconnect);
    offsets();
    deletions();
    checks.check("every command of mqadmin is tested", this::allRan);
    deleteReports();
    checks.end();
  }

  private void topics() throws Exception {
    // The first request of a process loads many classes, and mqadmin's timeouts cannot be changed.
    Await.until("the brokers are registered", () -> admin.examineBrokerClusterInfo().getBrokerAddrTable().size() == GROUPS);
    works("updateTopic", "create topic to \\S+ success", "-c", CLUSTER, "-t", topic, "-r", "4", "-w", "4");
    awaitRoute(topic, 6);
    works("topicList", topic);
    mqadmin.run("updateTopic", "-c", CLUSTER, "-t", traceTopic, "-r", "1", "-w", "1");
    awaitRoute(traceTopic, 6);
    works("topicRoute", "broker-a", "-t", topic);
    works("topicClusterList", CLUSTER, "-t", topic);
    works("updateTopicPerm", "from 6 to 4 in \\S+ success", "-c", CLUSTER, "-t", topic, "-p", "4");
    awaitRoute(topic, 4);
    works("updateTopicPerm", "from 4 to 6 in \\S+ success", "-c", CLUSTER, "-t", topic, "-p", "6");
    awaitRoute(topic, 6);
    works("updateOrderConf", "update orderConf success", "-t", topic, "-m", "put", "-v", "broker-a:4");
    works("updateOrderConf", "orderConf=\\[broker-a:4\\]", "-t", topic, "-m", "get");
    works("updateOrderConf", "delete orderConf success", "-t", topic, "-m", "delete");
    works("updateSubGroup", "create subscription group to \\S+ success", "-c", CLUSTER, "-g", group, "-r", "3");
    works("getConsumerConfig", "retryMaxTimes += +3", "-g", group);
    works("allocateMQ", "\"queueId\":3", "-t", topic, "-i", "127.0.0.1,127.0.0.2");
    if (!Mqadmin.OLD) {
      String topics = file("[{\"topicName\":\"" + topic + "_2\",\"readQueueNums\":2,\"writeQueueNums\":2}]");
      works("updateTopicList", "topic config to \\S+ success", "-c", CLUSTER, "-f", topics);
      String groups = file("[{\"groupName\":\"" + group + "_2\",\"retryMaxTimes\":3}]");
      works("updateSubGroupList", "group config to \\S+ success", "-c", CLUSTER, "-f", groups);
      String policy = "{\"type\":\"CUSTOMIZED\",\"customizedRetryPolicy\":{\"next\":[1000,5000]}}";
      works("updateSubGroup", "create subscription group to \\S+ success", "-c", CLUSTER, "-g", group + "_3", "-p", policy);
      works("getConsumerConfig", "next=\\[1000, 5000\\]", "-g", group + "_3");
      works("setConsumeMode", "set consume mode to \\S+ success", "-c", CLUSTER, "-t", topic, "-g", group + "_3", "-m", "POP");
    }
  }

  /** A broker waits only a second for the name server before it confirms a change. */
  private void awaitRoute(String ofTopic, int perm) throws InterruptedException {
    Await.until(
        "all brokers have registered " + ofTopic + " with permission " + perm,
        () -> admin.examineTopicRouteInfo(ofTopic).getQueueDatas().stream().filter(queues -> queues.getPerm() == perm).count() == GROUPS);
  }

  private void cluster() {
    works("clusterList", CLUSTER + " +broker-a +0 +\\S+ +V5_3_3 +[0-9.]+\\(0,0ms");
    works("clusterList", CLUSTER + " +broker-a +0 +[0-9]+ +0 +[0-9]+", "-m");
    works("brokerStatus", "putTps +: [0-9.]+ [0-9.]+ [0-9.]+", "-b", broker);
    works("getBrokerConfig", "brokerName += +broker-a", "-b", broker);
    works("updateBrokerConfig", "update broker config success", "-c", CLUSTER, "-k", "brokerPermission", "-v", "6");
    works("updateBrokerConfig", "update broker config success", "-c", CLUSTER, "-k", "fileReservedTime", "-v", "71");
    works("getBrokerConfig", "fileReservedTime += +71", "-b", broker);
    works("cleanExpiredCQ", "success", "-c", CLUSTER);
    works("cleanUnusedTopic", "success", "-c", CLUSTER);
    works("deleteExpiredCommitLog", "success", "-c", CLUSTER, "-n", namesrvAddr);
    works("sendMsgStatus", "SendResult=SendResult \\[sendStatus=SEND_OK", "-b", "broker-a", "-c", "2");
    works("clusterRT", CLUSTER, "-a", "2", "-s", "16", "-c", CLUSTER, "-i", "1");
    works("statsAll", topic + " +" + group + " +[0-9]+ +[0-9.]+", "-t", topic);
    if (!Mqadmin.OLD) works("haStatus", "#SlaveNum\\s+2\\s+#InSyncSlaveNum\\s+2", "-b", broker);
  }

  private void clients() {
    works("topicStatus", "broker-a +0 +0 +[0-9]+ +[0-9]{4}-", "-t", topic);
    works("consumerConnection", "CONSUME_PASSIVELY", "-g", group);
    works("producerConnection", "JAVA", "-g", producerGroup, "-t", topic);
    works("producer", "producer group \\(" + producerGroup + "\\) instance", "-b", broker);
    works("consumerStatus", "Rebalance OK", "-g", group);
    works("consumerStatus", "PROP_CLIENT_VERSION", "-g", group, "-i", consumer.buildMQClientId());
    works("consumerProgress", "Diff Total: [0-9]+", "-g", group);
    works("brokerConsumeStats", topic + " +" + group, "-b", broker);
    // It does not give the keys to its consumers.
    if (Users.SECURED) ran.add("startMonitoring");
    else works("startMonitoring", "");
  }

  private void messages() {
    String queue = String.valueOf(first.getMessageQueue().getQueueId());
    String brokerName = first.getMessageQueue().getBrokerName();
    works("queryMsgById", "body-0|key0", withTopic("-i", first.getOffsetMsgId()));
    works("queryMsgById", "consumeResult=CR_SUCCESS", withTopic("-i", first.getOffsetMsgId(), "-g", group, "-d", consumer.buildMQClientId()));
    works("queryMsgByKey", first.getMsgId(), "-t", topic, "-k", "key0");
    works("queryMsgByUniqueKey", "key0", "-t", topic, "-i", first.getMsgId());
    works("queryMsgByOffset", "key0", "-t", topic, "-b", brokerName, "-i", queue, "-o", String.valueOf(first.getQueueOffset()));
    works("printMsg", "BODY: body-0", "-t", topic, "-d", "true");
    works("printMsgByQueue", "BODY: body-", "-t", topic, "-a", brokerName, "-i", queue, "-p", "true", "-d", "true");
    works("queryCq", "max: [1-9][0-9]*, min: 0", "-t", topic, "-q", queue, "-i", "0", "-c", "2", "-b", holder);
    works("sendMessage", "SEND_OK", "-t", topic, "-p", "by hand", "-k", "by_hand");
    works("consumeMessage", "BODY: body-", "-t", topic);
    works("checkMsgSendRT", "Avg RT: [0-9.]+", "-t", topic, "-a", "3", "-s", "16");
    works("queryMsgTraceById", "Pub +" + producerGroup, "-i", first.getMsgId(), "-t", traceTopic);
  }

  private void tools() {
    ToolRequests tools = new ToolRequests(namesrvAddr, CLUSTER, checks.requests);
    checks.check("requests of other tools about consumers", () -> tools.consumers(holder, topic, group));
    checks.check("requests of other tools about routes", () -> tools.routes("broker-a", broker));
    checks.check("requests of other tools about transactions", () -> tools.transaction(topic));
    checks.inapplicable("offsets of delay levels", () -> tools.delayOffsets(broker));
  }

  private void settings() {
    works("updateKvConfig", "success", "-s", "Commands", "-k", run, "-v", "1");
    works("deleteKvConfig", "success", "-s", "Commands", "-k", run);
    works("getNamesrvConfig", "orderMessageEnable += +false");
    works("updateNamesrvConfig", "success", "-k", "orderMessageEnable", "-v", "false");
    works("wipeWritePerm", "wipe write perm of broker\\[broker-b\\] in name server\\[\\S+\\] OK, [1-9]", "-b", "broker-b");
    works("addWritePerm", "add write perm of broker\\[broker-b\\] in name server\\[\\S+\\] OK, [1-9]", "-b", "broker-b");
    String folder = file("").replaceAll("/[^/]+$", "");
    works("exportMetadata", "export \\S+ success", "-c", CLUSTER, "-f", folder);
    works("exportConfigs", "export \\S+ success", "-c", CLUSTER, "-f", folder);
    works("exportMetrics", "export \\S+ success", "-c", CLUSTER, "-f", folder);
  }

  /** With -c, a change goes to every master and slave. With -b it goes to one broker, and the other group must have it too. */
  private void users() throws Exception {
    String other = brokerAddress("broker-b");
    for (String[] to : new String[][] {{"-c", CLUSTER}, {"-b", broker}}) {
      String user = "user" + to[0] + run;
      String subject = "User:" + user;
      // Only an authenticated Super user gets passwords.
      String password = Users.SECURED ? "second" : "null";
      works("createUser", "create user to \\S+ success", to[0], to[1], "-u", user, "-p", "first");
      works("updateUser", "update user to \\S+ success", to[0], to[1], "-u", user, "-p", "second");
      works("updateUser", "update user to \\S+ success", to[0], to[1], "-u", user, "-s", "disable");
      works("createAcl", "create acl to \\S+ success", to[0], to[1], "-s", subject, "-r", "Topic:a*,Group:b", "-a", "PUB,SUB", "-d", "ALLOW");
      works("updateAcl", "update acl to \\S+ success", to[0], to[1], "-s", subject, "-r", "Group:b", "-a", "Sub", "-d", "Deny", "-i", "10.0.0.0/8");
      works("copyUser", "copy user of " + user + " .* success", "-f", broker, "-t", other, "-u", user);
      works("copyAcl", "copy acl of " + subject + " .* success", "-f", broker, "-t", other, "-s", subject);
      String[] from = to[0].equals("-b") ? new String[] {"-b", other} : to;
      String row = user + " +" + password + " +Normal +disable";
      prints("getUser", row, from[0], from[1], "-u", user);
      prints("listUser", row, from[0], from[1], "-f", user);
      prints("getAcl", subject + " +Custom +Topic:a\\* +\\[Pub, Sub\\] +\\S+ +Allow", from[0], from[1], "-s", subject);
      prints("listAcl", subject + " +Custom +Group:b +\\[Sub\\] +\\[10.0.0.0/8\\] +Deny", from[0], from[1], "-s", subject);
      works("deleteAcl", "delete acl to \\S+ success", to[0], to[1], "-s", subject, "-r", "Group:b");
      prints("getAcl", "(?s)\\A(?!.*Group:b).*Topic:a", from[0], from[1], "-s", subject);
      works("deleteUser", "delete user to \\S+ success", to[0], to[1], "-u", user);
      prints("listUser", "\\A\\z", from[0], from[1], "-f", user);
    }
  }

  private void offsets() {
    works("cloneGroupOffset", "clone group offset success", "-s", group, "-d", group + "_2", "-t", topic, "-o", "true");
    works("resetOffsetByTime", "broker-a +[0-9]+ +[0-9]+", "-g", group, "-t", topic, "-s", "0");
    works("skipAccumulatedMessage", "broker-a +[0-9]+ +[0-9]+", "-g", group, "-t", topic);
  }

  private void deletions() {
    works("deleteSubGroup", "delete subscription group \\[\\S+\\] from .* success", "-c", CLUSTER, "-g", group, "-r", "true");
    works("deleteTopic", "delete topic \\[\\S+\\] from NameServer success", "-c", CLUSTER, "-t", topic);
    checks.check(
        "mqadmin deleteTopic removes it from the list",
        () -> {
          // A registration from before the deletion may arrive late; the next one removes the topic again.
          Await.until("the route is removed", () -> !admin.fetchAllTopicList().getTopicList().contains(topic));
          require(!mqadmin.run("topicList").contains(topic + "\n"), "the topic is still listed");
        });
  }

  private void connect() throws Exception {
    broker = brokerAddress("broker-a");
    producer = new DefaultMQProducer(producerGroup, checks.requests, true, traceTopic);
    producer.setHeartbeatBrokerInterval(Clients.INTERVAL_MS);
    Clients.start(producer, namesrvAddr);
    for (int i = 0; i < MESSAGES; i++) {
      byte[] body = ("body-" + i).getBytes(StandardCharsets.UTF_8);
      SendResult sent = producer.send(new Message(topic, "Tag", "key" + i, body));
      if (first == null) first = sent;
    }
    holder = brokerAddress(first.getMessageQueue().getBrokerName());
    consumer = new DefaultMQPushConsumer(group, checks.requests, new AllocateMessageQueueAveragely());
    Clients.configure(consumer, namesrvAddr);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener(
        (MessageListenerConcurrently)
            (messages, context) -> {
              messages.forEach(message -> consumed.add(new String(message.getBody(), StandardCharsets.UTF_8)));
              return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            });
    consumer.start();
    Await.until(() -> MESSAGES + " messages are received, not " + consumed.size(), () -> consumed.size() == MESSAGES);
    awaitKnown();
  }

  /** Waits until the brokers have everything that the clients tell them in the background. */
  private void awaitKnown() throws Exception {
    Await.until(
        "the offsets are stored",
        () -> {
          // The consumer itself would do this after ten seconds.
          consumer.getDefaultMQPushConsumerImpl().persistConsumerOffset();
          return Clients.committed(admin, group, topic) == MESSAGES;
        });
    MQClientAPIImpl api = producer.getDefaultMQProducerImpl().getMqClientFactory().getMQClientAPIImpl();
    for (String master : List.of(broker, brokerAddress("broker-b"))) {
      Await.until(
          master + " knows the producer",
          () -> !api.getProducerConnectionList(master, producerGroup, Clients.TIMEOUT_MS).getConnectionSet().isEmpty());
    }
    Await.until(
        "the trace of the first message is stored",
        () -> !admin.queryMessage(traceTopic, first.getMsgId(), 1, 0, Long.MAX_VALUE).getMessageList().isEmpty());
  }

  private void disconnect() {
    consumer.shutdown();
    producer.shutdown();
  }

  private void allRan() {
    Set<String> missing = new TreeSet<>(mqadmin.names());
    missing.removeAll(ran);
    missing.removeAll(OFFLINE);
    require(missing.isEmpty(), "not run: " + missing);
  }

  /** Fails if the output does not match, or contains an exception or a value that is missing. */
  private void works(String command, String expected, String... options) {
    checks.check(
        "mqadmin " + describe(command, options),
        () -> {
          String output = UNSET.matcher(run(command, options)).replaceAll("");
          require(Pattern.compile(expected).matcher(output).find(), "the output does not match " + expected + "\n" + output);
          require(!STACK_TRACE.matcher(output).find(), output);
          require(!Pattern.compile("\\bnull\\b").matcher(output).find(), "a value is missing\n" + output);
        });
  }

  /** Fails if the output does not match. */
  private void prints(String command, String expected, String... options) {
    checks.check(
        "mqadmin " + command,
        () -> {
          String output = run(command, options);
          require(Pattern.compile(expected).matcher(output).find(), "the output does not match " + expected + "\n" + output);
        });
  }

  /** Fails unless mqadmin prints why the command has no meaning for LedgerMQ. */
  private void answered(String command, String... options) {
    checks.inapplicable(
        "mqadmin " + command,
        () -> {
          String output = run(command, options);
          Matcher answer = NOT_SUPPORTED.matcher(output);
          require(answer.find(), output);
          return answer.group(1).replaceAll(" +BROKER: .*", "").trim();
        });
  }

  private String run(String command, String... options) throws Exception {
    ran.add(command);
    List<String> words = new ArrayList<>(List.of(command));
    words.addAll(Arrays.asList(options));
    String output = mqadmin.run(text -> command.equals("clusterRT") && LAST_ROW.matcher(text).find(), words.toArray(new String[0]));
    if (prints) System.out.println("$ mqadmin " + String.join(" ", words) + "\n" + output);
    return output;
  }

  /** The command, with its options where it is run more than once. */
  private static String describe(String command, String... options) {
    String line = command + " " + String.join(" ", options);
    if (line.contains("-m put") || line.contains("-m get") || line.contains("-m delete")) return command + " " + options[2] + " " + options[3];
    if (command.equals("clusterList") && options.length > 0) return "clusterList -m";
    if (command.equals("updateTopicPerm")) return command + " -p " + options[5];
    if (line.contains("_3 -p ") || command.equals("getConsumerConfig") && line.endsWith("_3")) return command + " with a retry policy";
    if (command.equals("consumerStatus") && options.length > 2) return command + " of one client";
    if (command.equals("queryMsgById") && line.contains(" -d ")) return command + " sends a message to a consumer";
    return command;
  }

  /** 5.x requires the topic, 4.9 does not know the option. */
  private String[] withTopic(String... options) {
    if (Mqadmin.OLD) return options;
    List<String> all = new ArrayList<>(Arrays.asList(options));
    all.addAll(List.of("-t", topic));
    return all.toArray(new String[0]);
  }

  /** The address of a master. */
  private String brokerAddress(String name) throws Exception {
    return admin.examineBrokerClusterInfo().getBrokerAddrTable().get(name).getBrokerAddrs().get(MixAll.MASTER_ID);
  }

  private static String file(String text) {
    try {
      Path folder = Files.createTempDirectory("mqadmin");
      Path file = Files.writeString(folder.resolve("list.json"), text);
      file.toFile().deleteOnExit();
      folder.toFile().deleteOnExit();
      return file.toString();
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  /** consumerStatus writes a report for each client, into a folder of the working directory that is named after the time. */
  private static void deleteReports() throws IOException {
    try (Stream<Path> files = Files.walk(Path.of("."), 2)) {
      List<Path> reports =
          files.filter(path -> path.toString().matches("\\./[0-9]{13}(/.*)?")).collect(Collectors.toList());
      Collections.reverse(reports);
      for (Path report : reports) Files.delete(report);
    }
  }

  private static void require(boolean condition, String message) {
    if (!condition) {
      throw new IllegalStateException(message);
    }
  }
}
