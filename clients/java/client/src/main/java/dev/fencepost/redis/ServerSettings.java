package dev.fencepost.redis;

import dev.fencepost.internal.Guards;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Verifies that a server keeps its fences when its memory runs out, and through a power failure. */
final class ServerSettings {
  /** A setting is unsafe if it has the prefix, unless it equals the remedy. */
  private record Rule(String name, String unsafePrefix, String remedy) {
    String hidden() {
      return "it hides " + name + ", so allow CONFIG GET";
    }

    Optional<String> problemIn(List<?> reply) {
      if (reply.isEmpty()) return Optional.of(hidden());
      // With RESP3, Jedis returns a list of pairs.
      String value = (String) (reply.getFirst() instanceof List<?> pair ? pair : reply).get(1);
      if (value.equals(remedy) || !value.startsWith(unsafePrefix)) return Optional.empty();
      return Optional.of(name + " is " + value + ", so set it to " + remedy);
    }
  }

  private static final List<Rule> RULES = List.of(
      new Rule("maxmemory-policy", "allkeys-", "noeviction"),
      new Rule("appendonly", "", "yes"),
      new Rule("appendfsync", "", "always"),
      new Rule("no-appendfsync-on-rewrite", "", "no"));

  private ServerSettings() {}

  static void requireSafe(Driver driver) {
    var problems = RULES.stream().flatMap(rule -> problemsOf(driver, rule)).distinct().toList();
    if (problems.isEmpty()) return;
    throw Guards.unsafeSetup("Redis may lose fences, and then accept a stale holder: " + String.join("; ", problems)
        + ". If this Redis is a cache, whose fences may be lost, use the guard of withCache(true).");
  }

  private static Stream<String> problemsOf(Driver driver, Rule rule) {
    try {
      var replies = driver.sendToPrimaries("CONFIG", List.of("GET", rule.name()));
      if (replies.isEmpty()) return Stream.of(rule.hidden());
      return replies.stream().flatMap(reply -> rule.problemIn((List<?>) reply).stream());
    } catch (RuntimeException error) {
      // Any other error is one of the connection.
      if (!String.valueOf(error.getMessage()).matches("(?s)(ERR|NOPERM) .*")) throw error;
      return Stream.of(rule.hidden());
    }
  }
}
