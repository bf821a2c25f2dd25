package org.ledgermq.interop;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import org.apache.commons.cli.CommandLine;
import org.apache.commons.cli.Options;
import org.apache.commons.cli.PosixParser;
import org.apache.rocketmq.acl.common.AclUtils;
import org.apache.rocketmq.common.MQVersion;
import org.apache.rocketmq.common.MixAll;
import org.apache.rocketmq.remoting.exception.RemotingTimeoutException;
import org.apache.rocketmq.tools.command.MQAdminStartup;
import org.apache.rocketmq.tools.command.SubCommand;
import org.apache.rocketmq.tools.command.SubCommandException;

/** Runs commands of mqadmin in this process, with a hook that records their requests. */
final class Mqadmin {
  /** Whether this is RocketMQ 4.x. */
  static final boolean OLD = MQVersion.getVersionDesc(MQVersion.CURRENT_VERSION).startsWith("V4");

  private final List<SubCommand> commands;
  private final Requests requests;

  Mqadmin(String namesrvAddr, Requests requests) throws ReflectiveOperationException {
    System.setProperty(MixAll.NAMESRV_ADDR_PROPERTY, namesrvAddr);
    MQAdminStartup.initCommand();
    this.commands = listOfCommands();
    this.requests = requests;
    // As MQAdminStartup does.
    if (Users.SECURED) requests.signWith(AclUtils.getAclRPCHook(System.getProperty(MixAll.ROCKETMQ_HOME_PROPERTY) + "/conf/tools.yml"));
  }

  /**
   * Runs a command that may be executed twice, and throws its error. The request timeout of mqadmin cannot be set, so the command is
   * repeated after one, for as long as the other clients wait for a response.
   */
  static void runRepeatable(String namesrvAddr, SubCommand command, String... arguments) throws Exception {
    System.setProperty(MixAll.NAMESRV_ADDR_PROPERTY, namesrvAddr);
    Options options = command.buildCommandlineOptions(new Options());
    CommandLine line = new PosixParser().parse(options, arguments);
    long deadline = System.currentTimeMillis() + Clients.TIMEOUT_MS;
    while (true) {
      try {
        command.execute(line, options, null);
        return;
      } catch (SubCommandException error) {
        if (!isTimeout(error) || System.currentTimeMillis() > deadline) throw error;
        error.printStackTrace();
      }
    }
  }

  private static boolean isTimeout(Throwable error) {
    return error != null && (error instanceof RemotingTimeoutException || isTimeout(error.getCause()));
  }

  List<String> names() {
    List<String> names = new ArrayList<>();
    for (SubCommand command : commands) names.add(command.commandName());
    return names;
  }

  boolean has(String name) {
    return names().contains(name);
  }

  /** The output of a command as in a terminal: stdout and stderr, with the stack trace of an exception. */
  String run(String... words) throws Exception {
    return run(output -> false, words);
  }

  /** The output of a command until it ends or has printed enough. */
  String run(Predicate<String> enough, String... words) throws Exception {
    SubCommand command = find(words[0]);
    Options options = command.buildCommandlineOptions(new Options());
    String[] arguments = Arrays.copyOfRange(words, 1, words.length);
    CommandLine line = new PosixParser().parse(options, arguments);
    PrintStream out = System.out;
    PrintStream err = System.err;
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream both = new PrintStream(bytes, true);
    Thread thread = new Thread(() -> execute(command, line, options));
    String output;
    try {
      System.setOut(both);
      System.setErr(both);
      thread.start();
      long deadline = System.currentTimeMillis() + Await.PATIENCE_MS;
      while (thread.isAlive() && !enough.test(bytes.toString(StandardCharsets.UTF_8)) && System.currentTimeMillis() < deadline) {
        thread.join(50);
        if (joinsIdleThread(thread)) thread.interrupt();
      }
      output = bytes.toString(StandardCharsets.UTF_8);
      // A command may ignore an interrupt. It must not print into the output of the next one.
      Await.until(
          words[0] + " ends",
          () -> {
            thread.interrupt();
            return !thread.isAlive();
          });
    } finally {
      System.setOut(out);
      System.setErr(err);
    }
    return output;
  }

  /** When a 5.x client has closed its connections, it waits up to 3 s for a thread that polls an empty queue. */
  private static boolean joinsIdleThread(Thread thread) {
    StackTraceElement[] stack = thread.getStackTrace();
    for (int i = 1; i < stack.length; i++) {
      if (stack[i].getClassName().endsWith(".NettyRemotingClient") && stack[i].getMethodName().equals("shutdown")) {
        return stack[i - 1].getClassName().endsWith(".ServiceThread");
      }
    }
    return false;
  }

  private void execute(SubCommand command, CommandLine line, Options options) {
    try {
      command.execute(line, options, requests);
    } catch (Exception error) {
      // As MQAdminStartup does.
      error.printStackTrace();
    }
  }

  private SubCommand find(String name) {
    for (SubCommand command : commands) {
      if (command.commandName().equalsIgnoreCase(name)) return command;
    }
    throw new IllegalArgumentException("there is no command " + name);
  }

  @SuppressWarnings("unchecked")
  private static List<SubCommand> listOfCommands() throws ReflectiveOperationException {
    for (Field field : MQAdminStartup.class.getDeclaredFields()) {
      if (!List.class.isAssignableFrom(field.getType())) continue;
      field.setAccessible(true);
      return (List<SubCommand>) field.get(null);
    }
    throw new NoSuchFieldException("MQAdminStartup has no list of commands");
  }
}
