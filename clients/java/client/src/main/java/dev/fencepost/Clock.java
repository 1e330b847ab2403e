package dev.fencepost;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.util.concurrent.ThreadLocalRandom;

/**
 * No single Java clock can measure a lease. The monotonic clock stops during a suspend, the wall clock can be set back,
 * and only Linux has an uptime. The elapsed time is therefore the maximum over all three.
 */
final class Clock {
  private static final long ORIGIN = System.nanoTime();
  private static final File UPTIME = new File("/proc/uptime");
  private static final boolean HAS_UPTIME = UPTIME.canRead();
  /** The uptime is coarse, so a smaller lead over the monotonic clock is noise. The deadline's margin covers it. */
  private static final long UPTIME_NOISE_MS = 20;

  private static volatile Moment last = new Moment(-1, 0, 0);

  private Clock() {}

  /** A reading of all clocks. The uptime is 0 if it is unknown. */
  record Moment(long monotonicMs, long uptimeMs, long wallMs) {
    long msSince(Moment start) {
      long monotonic = monotonicMs - start.monotonicMs;
      long uptime = start.uptimeMs == 0 ? 0 : uptimeMs - start.uptimeMs;
      return Math.max(uptime > monotonic + UPTIME_NOISE_MS ? uptime : monotonic, wallMs - start.wallMs);
    }

    long disagreementMsSince(Moment start) {
      return msSince(start) - Math.min(monotonicMs - start.monotonicMs, wallMs - start.wallMs);
    }
  }

  static Moment now() {
    var moment = last;
    long monotonicMs = ms();
    long wallMs = System.currentTimeMillis();
    // The uptime costs several system calls. A suspend moves the wall clock with it, so equal readings rule one out.
    if (monotonicMs != moment.monotonicMs() || wallMs != moment.wallMs()) {
      moment = new Moment(monotonicMs, HAS_UPTIME ? uptimeMs() : 0, wallMs);
      last = moment;
    }
    return moment;
  }

  /** Reads only the monotonic clock, which is enough for timeouts. The result is never negative. */
  static long ms() {
    return (System.nanoTime() - ORIGIN) / 1_000_000;
  }

  /** Returns how long a confirmed call keeps a lease safe, counted from its send (rule 1 in lease.proto). */
  static long safeMs(long ttlMs) {
    return ttlMs * 99 / 100 - Math.max(Times.MIN_MARGIN_MS, ttlMs / 50);
  }

  /** Returns when an Acquire or a Renew is retried, which leaves time to try other nodes. */
  static long attemptMs(long ttlMs) {
    return Math.max(Times.MIN_LEASE_ATTEMPT_MS, Math.min(ttlMs / 6, Times.MAX_LEASE_ATTEMPT_MS));
  }

  /** Returns half to all of a pause, so that clients do not retry in step. */
  static long jitter(long ms) {
    return ThreadLocalRandom.current().nextLong(ms / 2, ms + 1);
  }

  private static long uptimeMs() {
    // Unlike a channel, this stream also works on an interrupted thread.
    try (var file = new FileInputStream(UPTIME)) {
      String text = new String(file.readNBytes(32), UTF_8);
      return Math.round(1_000 * Double.parseDouble(text.split(" ", 2)[0]));
    } catch (IOException | NumberFormatException _) {
      return 0;
    }
  }
}
