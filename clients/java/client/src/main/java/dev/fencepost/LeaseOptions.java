package dev.fencepost;

import dev.fencepost.v1.AcquireRequest;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * The immutable options of an acquire. Each method returns a copy, or throws an {@link IllegalArgumentException} for a
 * value outside its range.
 */
@NullMarked
public final class LeaseOptions {
  /** A wait that never ends, and to which a clock reading can still be added. */
  static final long ENDLESS_MS = Long.MAX_VALUE / 2;

  final AcquireRequest template;
  final long waitMs;
  final long callTimeoutMs;
  final long progressTimeoutMs;

  /** Describes an exclusive lease with a TTL of 15 s, for which the caller does not wait. */
  public LeaseOptions() {
    this(AcquireRequest.newBuilder().setTtlMs((int) Times.DEFAULT_TTL_MS).setSlots(1), 0, ENDLESS_MS, 0);
  }

  private LeaseOptions(AcquireRequest.Builder template, long waitMs, long callTimeoutMs, long progressTimeoutMs) {
    this.template = template.build();
    this.waitMs = waitMs;
    this.callTimeoutMs = callTimeoutMs;
    this.progressTimeoutMs = progressTimeoutMs;
  }

  /** Sets how long the lease lasts after its last renewal, from the cluster's minimum (3 s by default) to a day. */
  public LeaseOptions withTtl(Duration ttl) {
    return with(template.toBuilder().setTtlMs(Checks.millis("ttl", ttl, 1, Times.MAX_TTL_MS)));
  }

  /** Sets how long to wait in the queue, or for the cluster to start, up to a day. */
  public LeaseOptions withWait(Duration wait) {
    return withWaitMs(Checks.millis("wait", wait, 0, Times.MAX_WAIT_MS));
  }

  /** Waits until the grant, an interrupt or the close of the client. */
  public LeaseOptions withEndlessWait() {
    return withWaitMs(ENDLESS_MS);
  }

  /** Limits how long the acquire may take beyond its wait, from 100 ms to a day. A shorter limit of the client wins. */
  public LeaseOptions withCallTimeout(Duration timeout) {
    int timeoutMs = Checks.millis("callTimeout", timeout, Times.MIN_CALL_TIMEOUT_MS, Checks.DAY_MS);
    return new LeaseOptions(template.toBuilder(), waitMs, timeoutMs, progressTimeoutMs);
  }

  /** Returns the value of {@link #withCallTimeout}, or nothing if it was not set. */
  public Optional<Duration> callTimeout() {
    return callTimeoutMs == ENDLESS_MS ? Optional.empty() : Optional.of(Duration.ofMillis(callTimeoutMs));
  }

  /** Sets how long the domain stays unavailable if the lease expires, up to 10 minutes. */
  public LeaseOptions withCoolDown(Duration coolDown) {
    return with(template.toBuilder().setCoolDownMs(Checks.millis("coolDown", coolDown, 0, Times.MAX_COOL_DOWN_MS)));
  }

  /** Sets how long after the grant the domain stays unavailable even if the lease ends, up to a day. */
  public LeaseOptions withMinHold(Duration minHold) {
    return with(template.toBuilder().setMinHoldMs(Checks.millis("minHold", minHold, 0, Times.MAX_MIN_HOLD_MS)));
  }

  /**
   * Ends the lease this long after the process has died, whatever its TTL: zero for never, or 1 s to 10 minutes. A live
   * holder can then lose the lease before its safe deadline, so use a guard, and a grace above the restart time of a
   * sidecar. The successor needs this option and the same endpoints. See docs/guides/takeover.md.
   */
  public LeaseOptions withCrashGrace(Duration grace) {
    int graceMs =
        grace.isZero() ? 0 : Checks.millis("crashGrace", grace, Times.MIN_CRASH_GRACE_MS, Times.MAX_CRASH_GRACE_MS);
    return with(template.toBuilder().setCrashGraceMs(graceMs));
  }

  /**
   * Gives the lease up if this time passes after the grant or the last {@link Lease#progress}: zero for never, or 1 ms
   * to 30 days. The lease is then lost with the reason {@code no_progress}, and released unless it has a cool-down. The
   * hung work may wake up later, so use a guard.
   */
  public LeaseOptions withProgressTimeout(Duration timeout) {
    long timeoutMs = timeout.isZero() ? 0 : Checks.longMillis("progressTimeout", timeout, 1, 30L * Checks.DAY_MS);
    return new LeaseOptions(template.toBuilder(), waitMs, callTimeoutMs, timeoutMs);
  }

  /** Requests any slot of a semaphore with 1 to 1 000 slots. The lease's domain is the slot, such as {@code gpu#2}. */
  public LeaseOptions withSlots(int slots) {
    return with(template.toBuilder().setSlots(Checks.range("slots", slots, 1, Checks.MAX_SLOTS)));
  }

  /** Requests a reader's lease. Never write under it. It allows no slots, cool-down or minimum hold. */
  public LeaseOptions withShared(boolean shared) {
    return with(template.toBuilder().setShared(shared));
  }

  /** Sets labels for operators. Keys and values may total 4 096 bytes. */
  public LeaseOptions withMetadata(Map<String, String> metadata) {
    int bytes = Stream.concat(metadata.keySet().stream(), metadata.values().stream())
        .mapToInt(text -> Checks.utf8("The metadata", text).length)
        .sum();
    Checks.range("The bytes of the metadata", bytes, 0, 4_096);
    return with(template.toBuilder().clearMetadata().putAllMetadata(metadata));
  }

  LeaseOptions withSchedule(Schedule schedule) {
    return with(template.toBuilder().setSchedule(schedule.spec));
  }

  LeaseOptions withWaitMs(long ms) {
    return new LeaseOptions(template.toBuilder(), ms, callTimeoutMs, progressTimeoutMs);
  }

  void validate(String domain) {
    boolean semaphore = template.getSlots() > 1;
    Checks.domain(domain, semaphore || template.getShared() ? 247 : 255);
    boolean exclusiveOnly = semaphore || template.getCoolDownMs() > 0 || template.getMinHoldMs() > 0;
    Checks.require(!(template.getShared() && exclusiveOnly), "A shared lease allows no slots, coolDown or minHold.");
  }

  private LeaseOptions with(AcquireRequest.Builder changed) {
    return new LeaseOptions(changed, waitMs, callTimeoutMs, progressTimeoutMs);
  }
}
