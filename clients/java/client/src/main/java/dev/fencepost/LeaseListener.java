package dev.fencepost;

import java.util.function.Supplier;
import org.jspecify.annotations.NullMarked;

/**
 * Gets the events of all leases of a client. It must be safe for concurrent use. It never delays a renewal, and its
 * exception is only logged.
 */
@FunctionalInterface
@NullMarked
public interface LeaseListener {
  /** A change to the context of a thread. The same thread undoes it with {@link #close}. */
  @FunctionalInterface
  interface Scope extends AutoCloseable {
    @Override
    void close();
  }

  /** Runs on the caller's thread for a wait or a rejection, and otherwise on a thread of its own. */
  void onEvent(LeaseEvent event);

  /** Prepares the current thread for work under the lease. The client calls it for {@code elect} and {@code group}. */
  default Scope aroundWork(Lease lease) {
    return () -> {};
  }

  /** Captures the context of a group's caller. The group applies the result on each thread that acquires. */
  default Supplier<Scope> captureContext() {
    return () -> () -> {};
  }
}
