package dev.fencepost.internal;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.fencepost.FencedLease;
import dev.fencepost.GuardException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;

/** The rules and files that the SQL and Redis guards share. */
public final class Guards {
  private static final int ATTEMPTS = 5;

  private Guards() {}

  /** Returns a shipped file, such as {@code redis.lua}. */
  public static String file(String name) {
    String path = "/dev/fencepost/fencing/" + name;
    try (var stream = Guards.class.getResourceAsStream(path)) {
      if (stream == null) throw new IllegalStateException("The resource " + path + " is missing. Keep it in your jar.");
      return new String(stream.readAllBytes(), UTF_8).replace("\r\n", "\n");
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  /** Returns the leases of a call in the order of their domains. All clients lock in that order, which avoids deadlocks. */
  public static List<? extends FencedLease> sorted(List<? extends FencedLease> leases) {
    long domains = leases.stream().map(lease -> lease.grant().domain()).distinct().count();
    if (leases.isEmpty() || domains < leases.size()) {
      throw new IllegalArgumentException("Pass at least one lease, and only one for each domain, not " + leases + ".");
    }
    return leases.stream().sorted(Comparator.comparing(lease -> lease.grant().domain())).toList();
  }

  /** Pauses before another attempt. Returns false after the last attempt, or on an interrupted thread. */
  public static boolean backOff(int failures) {
    if (failures >= ATTEMPTS) return false;
    LockSupport.parkNanos(MILLISECONDS.toNanos(ThreadLocalRandom.current().nextLong(10L << failures)));
    return !Thread.currentThread().isInterrupted();
  }

  public static GuardException sharedLease(Throwable cause) {
    return new GuardException(
        "SHARED_LEASE", "The lease is shared, so its work may only read. Acquire an exclusive lease to write.", cause);
  }

  /** The cause may be null. */
  public static GuardException leftTransaction(String message, Throwable cause) {
    return new GuardException("LEFT_TRANSACTION", message, cause);
  }

  public static GuardException unsafeUse(String message) {
    return new GuardException("UNSAFE_USE", message, null);
  }

  public static GuardException unsafeSetup(String message) {
    return new GuardException("UNSAFE_SETUP", message, null);
  }

  /** The error may be null. */
  public static void warn(String message, Throwable error) {
    System.getLogger("dev.fencepost").log(System.Logger.Level.WARNING, message, error);
  }
}
