package dev.fencepost.internal;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.io.UncheckedIOException;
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

  /** Pauses before another attempt. Returns false after the last attempt, or on an interrupted thread. */
  public static boolean backOff(int failures) {
    if (failures >= ATTEMPTS) return false;
    LockSupport.parkNanos(MILLISECONDS.toNanos(ThreadLocalRandom.current().nextLong(10L << failures)));
    return !Thread.currentThread().isInterrupted();
  }

  public static IllegalStateException sharedLease(Throwable cause) {
    return new IllegalStateException(
        "The lease is shared, so its work may only read. Acquire an exclusive lease to write.", cause);
  }

  /** The error may be null. */
  public static void warn(String message, Throwable error) {
    System.getLogger("dev.fencepost").log(System.Logger.Level.WARNING, message, error);
  }
}
