package dev.fencepost.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.fencepost.FenceMovedBackException;
import dev.fencepost.FencedLease;
import dev.fencepost.Grant;
import dev.fencepost.GuardException;
import dev.fencepost.internal.CommittedTokens;
import dev.fencepost.internal.Guards;
import dev.fencepost.internal.Rejections;
import dev.fencepost.jdbc.FenceRejectedException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * A guard for Redis 7 or later and Valkey, from {@link JedisFence} or {@link LettuceFence}. Share one between all
 * threads, because it remembers the committed tokens. On a cluster, every key needs the domain as its hash tag.
 *
 * <p>Every call fails until the guard has verified that each primary has {@code appendonly yes}, {@code appendfsync always},
 * {@code no-appendfsync-on-rewrite no} and a {@code maxmemory-policy} other than {@code allkeys-*}.
 */
@NullMarked
public final class RedisFence {
  private static final String COMMANDS = Guards.file("redis.lua");
  private static final String MARK = "--[[work]]";
  private static final String STORE = "redis";
  private static final Set<String> FORBIDDEN = Set.of("FLUSHALL", "FLUSHDB", "SWAPDB");
  /** Lua's {@code unpack} returns at most 8 000 values. */
  private static final int MAX_PARTS = 7_000;
  /** A node gives these replies before the script starts. */
  private static final Pattern SLOT_MOVES =
      Pattern.compile("TRYAGAIN Multiple keys request during rehashing of slot|(MOVED|ASK) \\d+ \\S*:\\d+");

  private final Driver driver;
  private final boolean cluster;
  private final CommittedTokens committed = new CommittedTokens();
  private volatile boolean trustsServer;

  RedisFence(Driver driver, boolean cluster) {
    this.driver = driver;
    this.cluster = cluster;
  }

  /**
   * Returns a new guard for the same server. With true, this Redis is a cache, so lost fences are acceptable. That guard
   * does not verify the server's settings, and a stale holder can write after an eviction or a restart.
   */
  public RedisFence withCache(boolean value) {
    var copy = new RedisFence(driver, cluster);
    copy.trustsServer = value;
    return copy;
  }

  /**
   * Atomically checks and raises the fence, runs the commands, and returns their replies. A reply is a {@code String}
   * of UTF-8, a {@code Long}, a {@code List} or null. After the driver's error for a lost response, the result is unknown.
   *
   * @throws FenceRejectedException if the server rejects the token
   * @throws FenceMovedBackException if the server has lost a raise of this guard
   * @throws RedisCommandException if a command fails
   * @throws GuardException with another code for unsafe settings, a write under a shared lease, or a damaged fence
   * @throws IllegalArgumentException if a command is empty, has over 7 000 parts, or would delete the fences
   */
  public List<@Nullable Object> fenced(FencedLease lease, List<List<String>> commands) {
    return fenced(List.of(lease), commands);
  }

  /**
   * Works like {@link #fenced(FencedLease, List)}, with one lease for each domain. All fences pass, or none. A cluster
   * takes only one lease, because each fence has its own hash slot.
   */
  public List<@Nullable Object> fenced(List<? extends FencedLease> leases, List<List<String>> commands) {
    var args = new ArrayList<String>();
    for (var command : commands) {
      if (command.isEmpty() || command.size() > MAX_PARTS) {
        throw new IllegalArgumentException("A command must have 1 to " + MAX_PARTS + " parts, not " + command.size() + ".");
      }
      if (FORBIDDEN.contains(command.getFirst().toUpperCase(Locale.ROOT))) {
        throw new IllegalArgumentException(command.getFirst() + " would delete or move the fences. Delete single keys.");
      }
      args.add(Integer.toString(command.size()));
      args.addAll(command);
    }
    var result = (List<?>) Objects.requireNonNull(run(leases, COMMANDS, List.of(), args));
    var replies = (List<?>) result.get(0);
    if (result.size() == 1) return Collections.unmodifiableList(replies);
    int failed = replies.size();
    throw explained(new RedisCommandException(failed, commands.get(failed).getFirst(), result.get(1)));
  }

  /**
   * Works like {@link #fenced(FencedLease, List)}, for Lua that uses {@code KEYS} and {@code ARGV}, and returns its value.
   * A script that fails throws the driver's error and keeps its earlier writes, so do all checks first.
   */
  public @Nullable Object fenced(FencedLease lease, String lua, List<String> keys, List<String> args) {
    return fenced(List.of(lease), lua, keys, args);
  }

  /** Works like {@link #fenced(FencedLease, String, List, List)}, with the leases of {@link #fenced(List, List)}. */
  public @Nullable Object fenced(List<? extends FencedLease> leases, String lua, List<String> keys, List<String> args) {
    String head = COMMANDS.substring(0, COMMANDS.indexOf(MARK) + MARK.length());
    return run(leases, head + " " + lua + "\n" + COMMANDS.substring(COMMANDS.lastIndexOf(MARK)), keys, args);
  }

  private @Nullable Object run(List<? extends FencedLease> leases, String script, List<String> keys, List<String> args) {
    var grants = Guards.sorted(leases).stream().map(FencedLease::grant).toList();
    if (cluster && grants.size() > 1) {
      throw new IllegalArgumentException("A cluster takes one lease, because each fence has its own hash slot. Keep the "
          + "keys of an operation under one domain.");
    }
    String first = keyOf(grants.getFirst());
    if (!trustsServer) {
      ServerSettings.requireSafe(driver);
      trustsServer = true;
    }
    var declared = new ArrayList<>(keys);
    // A node rejects a request with a missing key while its slot moves, so the script cannot fail halfway.
    if (cluster) declared.add(first + ":{absent}");
    if (!leases.stream().allMatch(FencedLease::isShared)) return send(grants, script, declared, args);
    // A read-only script cannot raise a fence.
    if (reached(grants).contains(0L)) send(grants, COMMANDS, List.of(), List.of());
    return send(grants, script.replaceFirst("#!lua", "#!lua flags=no-writes"), declared, args);
  }

  private List<Long> reached(List<Grant> grants) {
    return grants.stream().map(grant -> committed.reached(grant).applyAsLong(STORE)).toList();
  }

  private @Nullable Object send(List<Grant> grants, String script, List<String> keys, List<String> args) {
    String key = keyOf(grants.getFirst());
    var reached = reached(grants);
    var words = new ArrayList<>(List.of(Integer.toString(grants.size() + keys.size())));
    for (var grant : grants) words.add(keyOf(grant));
    words.addAll(keys);
    words.addAll(List.of(Integer.toString(grants.size()), key));
    for (int at = 0; at < grants.size(); at++) {
      var grant = grants.get(at);
      String token = grant.token() + (reached.get(at) == 0 ? "" : "/" + reached.get(at));
      words.addAll(List.of(token, grant.issuer(), grant.incarnation()));
    }
    words.addAll(args);
    if (words.contains(null)) throw new IllegalArgumentException("A key or an argument is null. Pass a string.");
    var reply = (List<?>) evaluate(key, script, words);
    int failed = reply.get(1) instanceof Long number ? number.intValue() - 1 : 0;
    var grant = grants.get(failed);
    switch ((String) reply.get(0)) {
      case "applied" -> grants.forEach(each -> committed.remember(STORE, each));
      case "refused" -> throw rejection(grant, reply);
      case "moved" ->
          throw new FenceMovedBackException(grant.domain(), reached.get(failed), Long.parseLong((String) reply.get(2)));
      case "damaged" -> throw Guards.unsafeSetup("The fence in " + keyOf(grant) + " is damaged: " + reply.get(2)
          + ". Nothing was changed. Find out which client wrote to that key, then run `fencepost fence reset`.");
      default -> throw Guards.unsafeSetup("The server got " + reply.get(1) + " for " + key + ". Remove the prefix.");
    }
    return reply.size() > 2 ? reply.get(2) : null;
  }

  private Object evaluate(String key, String script, List<String> words) {
    boolean cached = true;
    int failures = 0;
    while (true) {
      var args = Stream.concat(Stream.of(cached ? sha1(script) : script), words.stream()).toList();
      try {
        return driver.send(key, cached ? "EVALSHA" : "EVAL", args);
      } catch (RuntimeException error) {
        String reply = String.valueOf(error.getMessage());
        if (cached && reply.startsWith("NOSCRIPT")) cached = false;
        else if (!cluster || !SLOT_MOVES.matcher(reply).matches() || !Guards.backOff(++failures)) throw explained(error);
      }
    }
  }

  private static RuntimeException explained(RuntimeException error) {
    boolean wrote = String.valueOf(error.getMessage()).contains("not allowed from read-only scripts");
    return wrote ? Guards.sharedLease(error) : error;
  }

  private static FenceRejectedException rejection(Grant grant, List<?> reply) {
    String reason = (String) reply.get(5);
    Rejections.report(List.of(grant), reason);
    String detail = switch (reason) {
      case "stale" -> "is stale: token " + reply.get(2) + " has already been accepted. Stop the work of this lease.";
      case "issuer" -> "is from " + grant.issuer() + ", but its fence belongs to " + reply.get(3)
          + ". If the domain has moved permanently, set the field issuer of " + keyOf(grant) + ".";
      case "incarnation" -> "was accepted from another incarnation. Stop the obsolete cluster, and acquire a new lease.";
      default -> "is too far above its fence " + reply.get(2) + ". If it is the latest token, run `fencepost fence reset`.";
    };
    return new FenceRejectedException(reason, "Token " + grant.token() + " of " + grant.domain() + " " + detail);
  }

  private static String keyOf(Grant grant) {
    return "fencepost:fence:{" + grant.domain() + "}";
  }

  private static String sha1(String script) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-1").digest(script.getBytes(UTF_8)));
    } catch (NoSuchAlgorithmException impossible) {
      throw new AssertionError(impossible);
    }
  }
}
