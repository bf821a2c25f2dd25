package org.ledgermq.interop;

import java.util.Map;
import org.junit.Ignore;
import org.junit.Test;
import org.junit.runner.JUnitCore;
import org.junit.runner.Request;

/** Runs each method of RocketMQ's test classes as a check, except for those that RocketMQ skips. Arguments: the classes. */
public final class UpstreamTests {
  /** Methods that expect something that LedgerMQ rules out. */
  private static final Map<String, String> INAPPLICABLE =
      Map.of(
          "testPopMessageOrderlyThenChangeInvisibleTimeMidMessage",
          "An acknowledged message is not delivered again, even if an earlier one of its orderly batch is.");

  private UpstreamTests() {}

  public static void main(String[] args) throws Exception {
    Checks checks = new Checks("RocketMQ's tests");
    for (String className : args) {
      Class<?> tests = Class.forName(className);
      for (var method : tests.getDeclaredMethods()) {
        if (!method.isAnnotationPresent(Test.class) || method.isAnnotationPresent(Ignore.class)) continue;
        String name = tests.getSimpleName() + "." + method.getName();
        String reason = INAPPLICABLE.get(method.getName());
        if (reason == null) checks.check(name, () -> run(tests, method.getName()));
        else checks.inapplicable(name, () -> reason);
      }
    }
    checks.end();
  }

  private static void run(Class<?> tests, String method) {
    var failures = new JUnitCore().run(Request.method(tests, method)).getFailures();
    if (!failures.isEmpty()) throw new AssertionError(failures.get(0).getException());
  }
}
