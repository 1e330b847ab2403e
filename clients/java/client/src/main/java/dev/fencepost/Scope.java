package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeoutException;

/** A set of waits that a close ends. An interrupt cannot do that job, because the threads belong to the user. */
final class Scope {
  private final Set<CompletableFuture<?>> waits = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  /** Returns null after the timeout. The future may fail only with a {@link FencepostException}. */
  <T> T await(CompletableFuture<T> future, long timeoutMs) throws InterruptedException {
    waits.add(future);
    try {
      requireOpen();
      return future.get(timeoutMs, MILLISECONDS);
    } catch (TimeoutException _) {
      return null;
    } catch (ExecutionException error) {
      throw (FencepostException) error.getCause();
    } finally {
      waits.remove(future);
    }
  }

  void pause(long ms) throws InterruptedException {
    await(new CompletableFuture<>(), Clock.jitter(ms));
  }

  /** Waits for up to this long, so that a fleet does not reconnect at once. */
  void spread(long ms) throws InterruptedException {
    if (ms > 0) await(new CompletableFuture<>(), ThreadLocalRandom.current().nextLong(ms));
  }

  void sleep(long ms) throws InterruptedException {
    if (ms > 0) await(new CompletableFuture<>(), ms);
  }

  void requireOpen() {
    if (closed) throw FencepostException.closed();
  }

  void close() {
    closed = true;
    waits.forEach(wait -> wait.completeExceptionally(FencepostException.closed()));
  }
}
