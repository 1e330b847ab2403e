package dev.fencepost.bench;

import dev.fencepost.Change;
import dev.fencepost.FencepostClient;
import dev.fencepost.FencepostException;
import dev.fencepost.LeaseOptions;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;

/** A member of an idle fleet. It works like those of scripts/bench/load/fleet.js, which explains the counts. */
record Member(FencepostClient client, String name, boolean watches, Duration ttl) {
  private static final long RETRY_MS = 1_000;
  private static final AtomicLong STARTED = new AtomicLong();
  private static final AtomicLong LOST = new AtomicLong();
  private static final AtomicLong FAILED = new AtomicLong();
  private static final AtomicLong SEEN = new AtomicLong();

  static Map<String, Long> tally() {
    return Map.of("started", STARTED.get(), "lost", LOST.get(), "failed", FAILED.get(), "seen", SEEN.get());
  }

  void start() {
    var thread = new Thread(() -> {
      try {
        run();
      } catch (InterruptedException interrupted) {
        Thread.currentThread().interrupt();
      }
    });
    thread.setDaemon(true);
    thread.start();
  }

  private void run() throws InterruptedException {
    Set<String> seen = new HashSet<>();
    while (true) {
      try {
        if (watches) watch(seen);
        else hold();
      } catch (FencepostException error) {
        if (FAILED.getAndIncrement() == 0) System.err.println("The first error of a member: " + error);
      }
      Thread.sleep(RETRY_MS);
    }
  }

  private void hold() throws InterruptedException {
    var lease = client.acquire(name, new LeaseOptions().withTtl(ttl).withEndlessWait());
    STARTED.incrementAndGet();
    var lost = new CountDownLatch(1);
    lease.onLost(error -> lost.countDown());
    lost.await();
    LOST.incrementAndGet();
  }

  private void watch(Set<String> seen) throws InterruptedException {
    try (var watch = client.observe(name)) {
      var item = watch.next();
      STARTED.incrementAndGet();
      for (; ; item = watch.next()) {
        for (Change change : item.changes()) {
          if (change instanceof Change.Granted granted && seen.add(granted.lease().domain())) SEEN.incrementAndGet();
        }
      }
    }
  }
}
