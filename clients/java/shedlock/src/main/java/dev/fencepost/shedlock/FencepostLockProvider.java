package dev.fencepost.shedlock;

import dev.fencepost.FencepostClient;
import dev.fencepost.FencepostException;
import dev.fencepost.Lease;
import dev.fencepost.LeaseOptions;
import dev.fencepost.Names;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.jspecify.annotations.NullMarked;

/**
 * Backs each ShedLock lock with a lease on {@code Names.encodeDomain("shedlock/" + name)}. {@code lockAtLeastFor} is
 * its minimum hold, up to a day. The lease is renewed until the job ends or {@code lockAtMostFor} has passed.
 * An earlier loss of the lease interrupts the thread that took the lock.
 *
 * <p>If {@code LockExtender} extends {@code lockAtLeastFor}, the minimum hold does not change. The provider then keeps
 * the lease in the background for the added time, which ends early if the client closes.
 *
 * <p>Without the Spring Boot starter, declare the provider as a bean of its own, so that Spring closes it. To let running
 * jobs finish at shutdown, also set {@code spring.task.scheduling.shutdown.await-termination} and its period.
 */
@NullMarked
public final class FencepostLockProvider implements LockProvider, ExtensibleLockProvider, AutoCloseable {
  /** This limit outlasts a failover. It is short, because Spring Boot runs all scheduled jobs on one thread. */
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(5);
  private static final long POLL_MS = 50;

  private final FencepostClient client;
  private final LeaseOptions options;
  private final String prefix;
  private final CircuitBreaker breaker = new CircuitBreaker();
  private final Set<Job> jobs = ConcurrentHashMap.newKeySet();
  /** Makes a close wait for the acquires in flight, whose jobs it would otherwise miss. */
  private final ReentrantReadWriteLock closing = new ReentrantReadWriteLock();
  private boolean closed;

  /** Uses a TTL of 15 s. The caller closes the client. */
  public FencepostLockProvider(FencepostClient client) {
    this(client, new LeaseOptions());
  }

  /**
   * Uses the TTL, the cool-down, the crash grace, the progress timeout, the metadata and the call timeout of the options.
   * The call timeout is 5 s unless it is set. A lock is always exclusive, and never waits.
   */
  public FencepostLockProvider(FencepostClient client, LeaseOptions options) {
    this(client, options, "shedlock/");
  }

  /** Replaces {@code shedlock/} with a prefix that the client's role covers. All instances need the same prefix. */
  public FencepostLockProvider(FencepostClient client, LeaseOptions options, String prefix) {
    this.prefix = Objects.requireNonNull(prefix);
    this.client = Objects.requireNonNull(client);
    this.options = options.withWait(Duration.ZERO).withSlots(1).withShared(false)
        .withCallTimeout(options.callTimeout().orElse(CALL_TIMEOUT));
  }

  /**
   * Returns the lease of the lock that this thread's job took last. Pass it to a guard.
   *
   * @throws IllegalStateException outside such a job
   */
  public static Lease currentLease() {
    Job job = Job.ofThisThread().peek();
    if (job != null) return job.lease;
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
    for (var job : Job.ofThisThread()) {
      if (job.name.equals(name)) return job.lease;
    }
    throw new IllegalStateException("This thread has no lock \"" + name + "\". Pass the name of its @SchedulerLock.");
  }

  /**
   * Returns nothing if the lock is taken, the thread is interrupted or the provider is closed. A call that fails for
   * the call timeout throws its error. Later calls throw that error at once, until the cluster responds again.
   */
  @Override
  public Optional<SimpleLock> lock(LockConfiguration lock) {
    String domain = Names.encodeDomain(prefix + lock.getName());
    var starting = closing.readLock();
    starting.lock();
    try {
      // A job that the close waits for may still need a nested lock.
      if (closed && Job.ofThisThread().isEmpty()) return Optional.empty();
      breaker.throwIfOpen();
      return acquire(domain, lock).map(lease -> new Job(lock.getName(), lease, lock.getLockAtLeastFor(), jobs).start(lock));
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    } finally {
      starting.unlock();
    }
  }

  /**
   * Starts no further job, and waits until each running job has ended, lost its lease or reached its
   * {@code lockAtMostFor}. An interrupt ends the wait. Spring calls this method before it closes the client.
   */
  @Override
  public void close() {
    closing.writeLock().lock();
    try {
      closed = true;
    } finally {
      closing.writeLock().unlock();
    }
    jobs.stream().filter(Job::delaysClose).forEach(job -> System.getLogger("dev.fencepost")
        .log(System.Logger.Level.INFO, "The shutdown waits for the job under the " + job.lease + "."));
    try {
      while (jobs.stream().anyMatch(Job::delaysClose)) Thread.sleep(POLL_MS);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  private Optional<Lease> acquire(String domain, LockConfiguration lock) throws InterruptedException {
    try {
      return client.tryAcquire(domain, options.withMinHold(lock.getLockAtLeastFor()));
    } catch (FencepostException error) {
      if (error.isRetryable()) breaker.open(error, client, domain);
      throw error;
    }
  }
}
