package dev.fencepost.shedlock;

import dev.fencepost.FencepostClient;
import dev.fencepost.FencepostException;
import java.util.concurrent.atomic.AtomicReference;

/** Makes locks fail at once during an outage. Otherwise each run of each job would block the scheduler again. */
final class CircuitBreaker {
  private static final long PAUSE_MS = 200;

  private final AtomicReference<FencepostException> failure = new AtomicReference<>();

  void throwIfOpen() {
    var error = failure.get();
    if (error != null) throw error;
  }

  /** Opens the breaker until a read of the domain succeeds, or fails for a lasting reason such as a closed client. */
  void open(FencepostException error, FencepostClient client, String domain) {
    if (!failure.compareAndSet(null, error)) return;
    Thread.ofPlatform().name("fencepost-shedlock").daemon().start(() -> {
      try {
        while (isUnavailable(client, domain)) Thread.sleep(PAUSE_MS);
      } catch (InterruptedException _) {
        Thread.currentThread().interrupt();
      } finally {
        failure.set(null);
      }
    });
  }

  private static boolean isUnavailable(FencepostClient client, String domain) throws InterruptedException {
    try {
      client.get(domain);
      return false;
    } catch (FencepostException error) {
      return error.isRetryable();
    }
  }
}
