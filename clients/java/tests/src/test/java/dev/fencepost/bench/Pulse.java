package dev.fencepost.bench;

import dev.fencepost.FencepostClient;
import dev.fencepost.FencepostException;
import dev.fencepost.LeaseOptions;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** The load of the workload halfway. It works like scripts/bench/load/pulse.js. */
final class Pulse {
  private static final AtomicLong GRANTED = new AtomicLong();
  private static final AtomicLong LOST = new AtomicLong();

  private Pulse() {}

  static Map<String, Long> counts() {
    return Map.of("granted", GRANTED.get(), "lost", LOST.get());
  }

  static void keep(FencepostClient client, String name) throws InterruptedException {
    client.acquire(name, new LeaseOptions()).onLost(error -> LOST.incrementAndGet());
  }

  static void cycle(FencepostClient client, String name, String filler) {
    try {
      var lease = client.acquire(name, new LeaseOptions().withMetadata(Map.of("filler", filler)));
      GRANTED.incrementAndGet();
      lease.close();
    } catch (FencepostException _) {
      // A cycle that fails shows as a missing grant.
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
