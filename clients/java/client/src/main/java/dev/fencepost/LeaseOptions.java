package dev.fencepost;

import dev.fencepost.v1.AcquireRequest;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The immutable options of an acquire. Each method returns a copy, or throws an {@link IllegalArgumentException} for a
 * value outside its range.
 */
public final class LeaseOptions {
  /** A wait that never ends, and to which a clock reading can still be added. */
  static final long ENDLESS_MS = Long.MAX_VALUE / 2;

  final AcquireRequest template;
  final long waitMs;
  final long callTimeoutMs;

  /** Describes an exclusive lease with a TTL of 15 s, for which the caller does not wait. */
  public LeaseOptions() {
    this(AcquireRequest.newBuilder().setTtlMs(15_000).setSlots(1), 0, ENDLESS_MS);
  }

  private LeaseOptions(AcquireRequest.Builder template, long waitMs, long callTimeoutMs) {
    this.template = template.build();
    this.waitMs = waitMs;
    this.callTimeoutMs = callTimeoutMs;
  }

  /** Sets how long the lease lasts after its last renewal, from the cluster's minimum (3 s by default) to a day. */
  public LeaseOptions withTtl(Duration ttl) {
    return with(template.toBuilder().setTtlMs(Checks.millis("ttl", ttl, 1, Checks.DAY_MS)));
  }

  /** Sets how long to wait in the queue, or for the cluster to start, up to a day. */
  public LeaseOptions withWait(Duration wait) {
    return withWaitMs(Checks.millis("wait", wait, 0, Checks.DAY_MS));
  }

  /** Waits until the grant, an interrupt or the close of the client. */
  public LeaseOptions withEndlessWait() {
    return withWaitMs(ENDLESS_MS);
  }

  /** Limits how long the acquire may take beyond its wait, from 100 ms to a day. A shorter limit of the client wins. */
  public LeaseOptions withCallTimeout(Duration timeout) {
    return new LeaseOptions(template.toBuilder(), waitMs, Checks.millis("callTimeout", timeout, 100, Checks.DAY_MS));
  }

  /** Returns the value of {@link #withCallTimeout}, or nothing if it was not set. */
  public Optional<Duration> callTimeout() {
    return callTimeoutMs == ENDLESS_MS ? Optional.empty() : Optional.of(Duration.ofMillis(callTimeoutMs));
  }

  /** Sets how long the domain stays unavailable if the lease expires, up to 10 minutes. */
  public LeaseOptions withCoolDown(Duration coolDown) {
    return with(template.toBuilder().setCoolDownMs(Checks.millis("coolDown", coolDown, 0, 600_000)));
  }

  /** Sets how long after the grant the domain stays unavailable even if the lease ends, up to a day. */
  public LeaseOptions withMinHold(Duration minHold) {
    return with(template.toBuilder().setMinHoldMs(Checks.millis("minHold", minHold, 0, Checks.DAY_MS)));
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

  LeaseOptions withWaitMs(long ms) {
    return new LeaseOptions(template.toBuilder(), ms, callTimeoutMs);
  }

  void validate(String domain) {
    boolean semaphore = template.getSlots() > 1;
    Checks.domain(domain, semaphore || template.getShared() ? 247 : 255);
    boolean exclusiveOnly = semaphore || template.getCoolDownMs() > 0 || template.getMinHoldMs() > 0;
    Checks.require(!(template.getShared() && exclusiveOnly), "A shared lease allows no slots, coolDown or minHold.");
  }

  private LeaseOptions with(AcquireRequest.Builder changed) {
    return new LeaseOptions(changed, waitMs, callTimeoutMs);
  }
}
