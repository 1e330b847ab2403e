package dev.fencepost;

import dev.fencepost.v1.ScheduleSpec;
import java.time.Duration;
import java.time.ZoneId;
import java.time.ZoneOffset;
import org.jspecify.annotations.NullMarked;

/** When a job is due. A schedule is immutable. See docs/guides/schedules.md. */
@NullMarked
public final class Schedule {
  private static final long MIN_INTERVAL_MS = 100;
  private static final long MAX_INTERVAL_MS = 0xFFFF_FFFFL;

  final ScheduleSpec spec;

  private Schedule(ScheduleSpec.Builder spec) {
    this.spec = spec.build();
  }

  /**
   * Describes the runs of a cron expression. The cluster checks both arguments when a replica first waits for a run.
   *
   * @param expression five fields, or six if the first is the seconds. {@code @daily} and the like work too.
   * @param timeZone an IANA time zone, such as {@code Europe/Berlin}, or {@link ZoneOffset#UTC}
   */
  public static Schedule cron(String expression, ZoneId timeZone) {
    // The id of that offset is "Z", which is no IANA name.
    String zoneName = timeZone.equals(ZoneOffset.UTC) ? "UTC" : timeZone.getId();
    return new Schedule(ScheduleSpec.newBuilder().setCron(expression).setTimeZone(zoneName));
  }

  /**
   * Describes runs that are due at the multiples of an interval, counted from the Unix epoch.
   *
   * @throws IllegalArgumentException unless the interval is from 100 ms to 4 294 967 295 ms, which is about 49 days
   */
  public static Schedule every(Duration interval) {
    long intervalMs = Checks.longMillis("every", interval, MIN_INTERVAL_MS, MAX_INTERVAL_MS);
    // The field is unsigned, so the cast loses nothing.
    return new Schedule(ScheduleSpec.newBuilder().setEveryMs((int) intervalMs));
  }

  /** Returns a copy that does only the latest of several missed runs. By default, all of them are done in order. */
  public Schedule withLatestOnly(boolean latestOnly) {
    return new Schedule(spec.toBuilder().setLatestOnly(latestOnly));
  }
}
