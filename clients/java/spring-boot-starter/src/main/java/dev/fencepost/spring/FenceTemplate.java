package dev.fencepost.spring;

import dev.fencepost.FencedLease;
import dev.fencepost.jdbc.FenceOptions;
import dev.fencepost.jdbc.SpringFence;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;
import org.springframework.transaction.PlatformTransactionManager;

/** The guard of one transaction manager. Its calls have the promises and errors of those in {@link SpringFence}. */
@NullMarked
public final class FenceTemplate {
  private final PlatformTransactionManager manager;

  /** Takes a manager for JDBC, or for JPA on Hibernate. */
  public FenceTemplate(PlatformTransactionManager manager) {
    this.manager = Objects.requireNonNull(manager);
  }

  /** Runs the work in a new transaction under the lease, and returns its value. Any exception rolls it back. */
  public <T extends @Nullable Object, E extends Exception> T fenced(FencedLease lease, SpringFence.Work<T, E> work) throws E {
    return SpringFence.fenced(manager, lease, work);
  }

  /** Runs the work under one or more leases, with a limit or an isolation level. */
  public <T extends @Nullable Object, E extends Exception> T fenced(
      List<? extends FencedLease> leases, FenceOptions options, SpringFence.Work<T, E> work) throws E {
    return SpringFence.fenced(manager, leases, options, work);
  }
}
