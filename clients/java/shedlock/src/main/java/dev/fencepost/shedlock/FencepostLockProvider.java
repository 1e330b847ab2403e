package dev.fencepost.shedlock;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.fencepost.FencepostClient;
import dev.fencepost.Lease;
import dev.fencepost.LeaseOptions;
import dev.fencepost.Names;
import java.time.Duration;
import java.util.Deque;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;

/**
 * Backs each ShedLock lock with a lease on {@code Names.encodeDomain("shedlock/" + name)}. {@code lockAtLeastFor} is
 * its minimum hold, up to a day. The lease is renewed until the job ends or {@code lockAtMostFor} has passed.
 */
public final class FencepostLockProvider implements LockProvider {
  /** Locked methods may call each other, and another thread may unlock. */
  private static final ThreadLocal<Deque<Lease>> LEASES = ThreadLocal.withInitial(ConcurrentLinkedDeque::new);

  private final FencepostClient client;
  private final LeaseOptions options;

  /** Uses a TTL of 15 s. The caller closes the client. */
  public FencepostLockProvider(FencepostClient client) {
    this(client, new LeaseOptions());
  }

  /** Uses the TTL, the cool-down and the metadata of the options. A lock is always exclusive, and never waits. */
  public FencepostLockProvider(FencepostClient client, LeaseOptions options) {
    this.client = Objects.requireNonNull(client);
    this.options = options.withWait(Duration.ZERO).withSlots(1).withShared(false);
  }

  /**
   * Returns the lease of the lock that this thread's job took last. Pass it to a guard.
   *
   * @throws IllegalStateException outside such a job
   */
  public static Lease currentLease() {
    Lease lease = LEASES.get().peek();
    if (lease != null) return lease;
    throw new IllegalStateException("This thread has no lock. Call currentLease in a method with @SchedulerLock, "
        + "and check that the application has @EnableSchedulerLock.");
  }

  /**
   * Returns the lease of one of this thread's locks. Methods that nest locks need it: ShedLock tells no provider when
   * a method enters an outer lock again, so {@link #currentLease()} then still returns the inner one.
   *
   * @throws IllegalStateException unless this thread has the lock
   */
  public static Lease currentLease(String name) {
    for (var lease : LEASES.get()) {
      if (lease.domain().equals(domainOf(name))) return lease;
    }
    throw new IllegalStateException("This thread has no lock \"" + name + "\". Pass the name of its @SchedulerLock.");
  }

  /** Returns nothing if the lock is taken or the thread is interrupted. A failed call throws its error. */
  @Override
  public Optional<SimpleLock> lock(LockConfiguration lock) {
    String domain = domainOf(lock.getName());
    long limitMs = MILLISECONDS.convert(lock.getLockAtMostFor());
    try {
      return client.tryAcquire(domain, options.withMinHold(lock.getLockAtLeastFor())).map(each -> hold(each, limitMs));
    } catch (InterruptedException shutdown) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }

  private static String domainOf(String name) {
    return Names.encodeDomain("shedlock/" + name);
  }

  private static SimpleLock hold(Lease lease, long limitMs) {
    var leases = LEASES.get();
    leases.push(lease);
    var overdue = new CompletableFuture<Void>().completeOnTimeout(null, limitMs, MILLISECONDS);
    overdue.thenRun(() -> lease.abandon("The job exceeded its lockAtMostFor of " + limitMs + " ms."));
    return () -> {
      overdue.cancel(false);
      leases.remove(lease);
      lease.close();
    };
  }
}
