package dev.fencepost;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.Base64;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;

/**
 * The current token from a {@link BearerTokenCallback}. Only calls prompt a refresh, so an idle client asks for no
 * token. docs/operations/access.md has the rules, which all four clients share.
 */
final class CallbackTokens {
  private static final long LIMIT_SECONDS = Times.BEARER_CALLBACK_MS / 1_000;
  /** The JDK has no JSON parser. A nested claim of this name only mistimes a refresh, which a denial corrects. */
  private static final Pattern EXPIRY = Pattern.compile("[{,]\\s*\"exp\"\\s*:\\s*(\\d{1,15})");

  private final BearerTokenCallback callback;
  /** Each waiter has its own future, because the close of its scope fails that future. */
  private final Set<CompletableFuture<String>> waiters = ConcurrentHashMap.newKeySet();
  private volatile String problem;
  private String token;
  private boolean running;
  private boolean denied;
  private long pauseMs = Times.BEARER_PAUSE_MS;
  /** A Unix time, unlike the others. */
  private long expiresAt;
  private long refreshAt;
  private long pausedUntil;
  private long finalUntil;

  CallbackTokens(BearerTokenCallback callback) {
    this.callback = callback;
  }

  /** Starts the callback if that is due. Without a usable token, it waits for half of an attempt's timeout. */
  String await(long timeoutMs, Scope scope) throws InterruptedException {
    scope.requireOpen();
    var arrival = new CompletableFuture<String>();
    synchronized (this) {
      boolean usable = isUsable();
      boolean due = !usable || denied || Clock.ms() >= refreshAt;
      if (due && !running && Clock.ms() >= pausedUntil) {
        Task.POOL.execute(this::run);
        running = true;
      }
      if (usable) return token;
      waiters.add(arrival);
    }
    try {
      String arrived = scope.await(arrival, timeoutMs / 2);
      if (arrived != null) return arrived;
      String message = Objects.requireNonNullElse(problem, "The source of bearer tokens has not returned yet.");
      throw FencepostException.unreachable(message).withOutcome(false);
    } finally {
      waiters.remove(arrival);
    }
  }

  /** Records that a node has denied a token. Returns whether a retry may get another one. */
  synchronized boolean replace(String sent) {
    if (!sent.equals(token) || !isUsable()) return true;
    denied = Clock.ms() >= finalUntil;
    return denied;
  }

  private synchronized boolean isUsable() {
    return System.currentTimeMillis() < expiresAt;
  }

  private void run() {
    var task = new Task<>(() -> Settings.validBearerToken("Its result", String.valueOf(callback.fetch())));
    try {
      accept(task.result.get(LIMIT_SECONDS, SECONDS));
    } catch (ExecutionException | CancellationException error) {
      fail(Settings.withoutBearerTokens(Objects.requireNonNullElse(error.getCause(), error).toString()));
    } catch (TimeoutException | InterruptedException _) {
      fail("it has not returned within " + LIMIT_SECONDS + " s.");
      task.interrupt();
    }
  }

  private synchronized void accept(String fetched) {
    long now = Clock.ms();
    long expiry = expiryOf(fetched);
    long leftMs = expiry - System.currentTimeMillis();
    token = fetched;
    // This machine's clock may be wrong, so the nodes decide about a token that seems to have expired already.
    expiresAt = leftMs > 0 ? expiry : Long.MAX_VALUE;
    refreshAt = now + scaled(leftMs > 0 ? leftMs : Times.BEARER_LIFETIME_MS, 0.4, 0.6);
    finalUntil = denied ? now + Times.FINAL_DENIAL_MS : 0;
    pausedUntil = now + Times.BEARER_PAUSE_MS;
    pauseMs = Times.BEARER_PAUSE_MS;
    problem = null;
    denied = false;
    running = false;
    waiters.forEach(waiter -> waiter.complete(fetched));
  }

  private synchronized void fail(String why) {
    boolean isFirst = problem == null;
    problem = "The source of bearer tokens failed: " + why;
    pausedUntil = Clock.ms() + scaled(pauseMs, 1, 1.5);
    pauseMs = Math.min(2 * pauseMs, Times.MAX_BEARER_PAUSE_MS);
    running = false;
    if (isFirst) Task.warn(problem, null);
  }

  private static long scaled(long ms, double least, double most) {
    return (long) (ms * ThreadLocalRandom.current().nextDouble(least, most));
  }

  /** Returns the unverified expiry of a JSON Web Token in Unix milliseconds, or 0 if the token shows none. */
  private static long expiryOf(String token) {
    String[] parts = token.split("\\.", 3);
    if (parts.length < 3) return 0;
    try {
      var claim = EXPIRY.matcher(new String(Base64.getUrlDecoder().decode(parts[1]), UTF_8));
      return claim.find() ? Long.parseLong(claim.group(1)) * 1_000 : 0;
    } catch (IllegalArgumentException _) {
      return 0;
    }
  }
}
