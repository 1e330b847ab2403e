package dev.fencepost.jdbc;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import dev.fencepost.internal.Guards;
import java.sql.SQLException;
import java.util.concurrent.CompletableFuture;

/** Ends a transaction at its limit. The server's timeouts do not stop work that keeps sending statements. */
final class Deadline {
  private final long endNanos;
  private final CompletableFuture<Boolean> expired = new CompletableFuture<>();
  private final CompletableFuture<Void> handled = new CompletableFuture<>();

  interface Action {
    void run() throws SQLException;
  }

  Deadline(long endNanos, Action cancel) {
    this.endNanos = endNanos;
    expired.completeOnTimeout(true, endNanos - System.nanoTime(), NANOSECONDS).thenAccept(late -> {
      if (late) inBackground(cancel).whenComplete((_, _) -> handled.complete(null));
      else handled.complete(null);
    });
  }

  /**
   * Returns whether the first call came too late. It waits for a cancellation in flight, which could otherwise hit the
   * next user of the connection.
   */
  boolean stop() {
    expired.complete(System.nanoTime() - endNanos >= 0);
    handled.join();
    return expired.join();
  }

  /** The action gets a thread of its own, because a driver may block. */
  static CompletableFuture<Void> inBackground(Action cancel) {
    return CompletableFuture.runAsync(() -> {
      try {
        cancel.run();
      } catch (SQLException | RuntimeException error) {
        Guards.warn("A fenced transaction could not be ended at its limit, so it may block the next holder.", error);
      }
    }, Thread.ofPlatform().name("fencepost-limit").daemon()::start);
  }
}
