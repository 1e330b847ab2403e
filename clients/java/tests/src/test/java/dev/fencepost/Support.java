package dev.fencepost;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.junit.jupiter.api.function.Executable;

/** Waits and assertions that the tests share. JUnit's timeout bounds every wait. */
final class Support {
  static final LeaseOptions HOUR = new LeaseOptions().withTtl(Duration.ofHours(1));

  private Support() {}

  static void until(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) Thread.sleep(10);
  }

  static Throwable failureOf(Task<?> task) {
    return assertThrows(ExecutionException.class, task.result::get).getCause();
  }

  static void assertFails(Class<? extends Throwable> type, String text, Executable call) {
    String message = assertThrows(type, call).getMessage();
    assertTrue(message.contains(text), message);
  }

  static void assertCode(String code, String text, Executable call) {
    var error = assertThrows(GuardException.class, call);
    assertEquals(code, error.code(), error.getMessage());
    assertTrue(error.getMessage().contains(text), error.getMessage());
  }

  /** A clock that only the test moves. The cluster still sees real time, so a long lease survives there. */
  static final class FakeClock implements Supplier<Clock.Moment> {
    final AtomicBoolean failsOnce = new AtomicBoolean();
    private Clock.Moment now = new Clock.Moment(0, 1, 0);

    @Override
    public synchronized Clock.Moment get() {
      if (failsOnce.getAndSet(false)) throw new OutOfMemoryError("expected");
      return now;
    }

    /** Moves each clock by a number of minutes. */
    synchronized void move(long monotonic, long uptime, long wall) {
      now = new Clock.Moment(
          now.monotonicMs() + 60_000 * monotonic, now.uptimeMs() + 60_000 * uptime, now.wallMs() + 60_000 * wall);
    }

    void pass(long minutes) {
      move(minutes, minutes, minutes);
    }

    FencepostClient connect(String endpoints) {
      return new FencepostClient(new Settings(FencepostClient.builder().endpoints(endpoints), Map.of()), this);
    }
  }
}
