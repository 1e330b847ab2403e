package dev.fencepost.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a method of a singleton bean for each run of a schedule, on one instance of the application. The method returns
 * {@code void}, and may take a {@link dev.fencepost.Lease} and a {@link dev.fencepost.Run}. It completes the run by
 * returning. After an exception, a crash or a lost lease, the run is repeated, as
 * {@link dev.fencepost.FencepostClient#schedule} describes. Pass the lease to {@link FenceTemplate} for each write.
 *
 * <p>Set either {@link #cron} and {@link #timeZone}, or {@link #every}. Each text may contain placeholders, such as
 * <code>${settle.cron}</code>. A wrong combination stops the application's start. Only the cluster checks a cron
 * expression, so an invalid one is logged as an error.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface FencedSchedule {
  /** The domain that each run holds, such as {@code jobs/settle}. No other method may have it. */
  String domain();

  /** A cron expression with five fields, or with six if the first is the seconds. */
  String cron() default "";

  /** The IANA time zone of {@link #cron}, such as {@code Europe/Berlin} or {@code UTC}. */
  String timeZone() default "";

  /** An interval from 100 ms to 49 days, such as {@code 15m}. Runs are due at its multiples, counted from the Unix epoch. */
  String every() default "";

  /** Whether only the latest of several missed runs is done. By default, all of them are done in order. */
  boolean latestOnly() default false;

  /** How long the run of a dead instance stays held: from the cluster's minimum (3 s by default) to a day. */
  String ttl() default "15s";
}
