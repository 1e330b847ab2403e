package dev.fencepost;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalLong;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Replays the traces that all four clients share. The first lines of that file give the format. */
final class ConnectionPolicyTest {
  private record Event(long nowMs, String name, Map<String, String> fields, String action) {
    static Event parse(String line) {
      String[] parts = line.split(" -> ", 2);
      String[] words = parts[0].split(" ", -1);
      Map<String, String> fields = new HashMap<>();
      for (int at = 2; at < words.length; at++) fields.put(words[at].split("=", 2)[0], words[at].split("=", 2)[1]);
      return new Event(Long.parseLong(words[0]), words[1], fields, parts.length == 2 ? parts[1] : "");
    }

    String text(String key) {
      return fields.getOrDefault(key, "");
    }

    int number(String key) {
      return Integer.parseInt(fields.getOrDefault(key, "0"));
    }

    boolean is(String key) {
      return text(key).equals("true");
    }
  }

  @Test
  void thePolicyTakesTheActionsOfEveryTrace() throws IOException {
    var blocks = List.of(Files.readString(Path.of("clients/connection-policy.txt")).strip().split("\n\n", -1));
    var traces = blocks.subList(1, blocks.size());
    assertFalse(traces.isEmpty());
    for (String trace : traces) {
      var lines = trace.lines().toList();
      var setup = Event.parse(lines.get(1));
      double random = Double.parseDouble(setup.fields().getOrDefault("random", "0"));
      var traits = new ConnectionPolicy.Traits(setup.is("redials"));
      var policy = new ConnectionPolicy(setup.number("endpoints"), traits, () -> random);
      Map<Integer, ConnectionPolicy.CallState> calls = new HashMap<>();
      for (String line : lines.subList(2, lines.size())) {
        var event = Event.parse(line);
        String action = apply(policy, calls, event).toString().toLowerCase(Locale.ROOT);
        assertEquals(event.action(), action, lines.get(0) + "\n" + line);
      }
    }
  }

  private static Object apply(ConnectionPolicy policy, Map<Integer, ConnectionPolicy.CallState> calls, Event event) {
    long now = event.nowMs();
    int at = event.number("at");
    var call = calls.get(event.number("call"));
    var attempt = new ConnectionPolicy.Attempt(event.number("sent"), event.is("renewal"));
    return switch (event.name()) {
      case "heard" -> policy.heard(at, event.text("node"), event.text("leader"), event.number("pace"));
      case "spread" -> policy.spreadMs();
      case "choose" -> policy.choose(now, attempt.isRenewal());
      case "chooseFollower" -> policy.chooseFollower(now);
      case "succeeded" -> noAction(() -> policy.succeeded(at));
      case "failed" -> noAction(() -> policy.failed(now, at, event.text("reason")));
      case "overdueAfter" -> policy.overdueAfterMs(event.number("usual"), event.number("ttl"));
      case "responded" -> policy.responded(now, at, attempt, event.text("code"));
      case "timedOut" -> policy.timedOut(now, at, attempt);
      case "stalled" -> policy.stalled(now, at, attempt);
      case "overdue" -> noAction(() -> policy.overdue(now, at, attempt.sentAtMs()));
      case "renewing" -> policy.renewing(now, at, event.is("connecting"));
      case "broke" -> policy.broke(now, at);
      case "disconnected" -> noAction(() -> policy.disconnected(at));
      case "dismissed" -> policy.dismissed(now, at);
      case "beganWaiting" -> policy.beganWaiting(at);
      case "endedWaiting" -> noAction(() -> policy.endedWaiting(at));
      case "tick" -> policy.tick()
          .map(checks -> listed(checks.stream().map(each -> each.at() + ":" + each.quiet()).toList()))
          .orElse("stop");
      case "checked" -> listed(policy.checked(at, event.text("leader")));
      case "startCall" -> {
        var limits = new ConnectionPolicy.CallLimits(
            event.number("timeout"), event.number("attempt"), event.number("poll"), event.number("slack"));
        yield noAction(() -> calls.put(event.number("call"), policy.startCall(now, limits)));
      }
      case "nextAttempt" -> orNone(policy.nextAttempt(now, call));
      case "retry" -> orNone(policy.retry(now, call, event.text("reason"), event.number("delay")));
      default -> "an unknown event";
    };
  }

  private static String noAction(Runnable event) {
    event.run();
    return "";
  }

  private static String listed(List<?> items) {
    return items.isEmpty() ? "none" : items.stream().map(Object::toString).collect(Collectors.joining(","));
  }

  private static String orNone(OptionalLong ms) {
    return ms.isPresent() ? Long.toString(ms.getAsLong()) : "none";
  }
}
