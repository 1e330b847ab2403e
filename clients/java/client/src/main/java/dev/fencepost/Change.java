package dev.fencepost;

import org.jspecify.annotations.NullMarked;

/** A change that a {@link Watch} reports. Later versions may add kinds. */
@NullMarked
public interface Change {
  /** A lease was granted. */
  record Granted(LeaseInfo lease) implements Change {}

  /** A lease ended, for a reason such as released, expired, withdrawn or force_released. */
  record Ended(String domain, long token, String reason) implements Change {}

  /** The number of waiters changed. */
  record QueueChanged(String domain, int queueLength) implements Change {}
}
