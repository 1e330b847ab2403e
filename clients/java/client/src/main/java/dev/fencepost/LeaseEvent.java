package dev.fencepost;

import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.NullMarked;

/**
 * The end of a wait, the end of a lease, or a rejection at a fence.
 *
 * @param domain the domain of the lease, or else the requested one
 * @param lease empty for {@link Type#NOT_ACQUIRED}
 * @param reason a fixed word, such as held, cancelled, deadline or stale; empty for a grant and a release
 * @param duration the length of the wait or the hold that the event ends, or else zero
 * @param error what the acquire threw, for the reason {@code error}, or what the work threw before
 *     {@link Type#RELEASED} or {@link Type#LOST}
 */
@NullMarked
public record LeaseEvent(
    Type type, String domain, Optional<Lease> lease, String reason, Duration duration, Optional<Throwable> error) {
  /** What has happened. */
  public enum Type {
    /** A wait ended with a grant. Exactly one of {@link #RELEASED} and {@link #LOST} follows. */
    ACQUIRED,
    /** A wait ended without a grant. */
    NOT_ACQUIRED,
    /** The holder or the close of the client ended the lease. */
    RELEASED,
    /** The safe deadline or the progress timeout passed, the cluster ended the lease, or it was abandoned. */
    LOST,
    /** After {@link #RELEASED}, the response revealed that an operator or the crash grace had ended the lease. */
    LOST_BEFORE_RELEASE,
    /** A fence rejected the lease, perhaps after its end. */
    REJECTED
  }
}
