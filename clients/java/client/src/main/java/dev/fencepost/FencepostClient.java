package dev.fencepost;

import dev.fencepost.v1.GetRequest;
import dev.fencepost.v1.LeaseRef;
import dev.fencepost.v1.ListRequest;
import dev.fencepost.v1.VerifyRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.function.Supplier;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * The client of one cluster. It is safe for concurrent use, and a program needs only one.
 *
 * <p>Every call blocks, and retries across the endpoints for up to the call timeout. It throws a
 * {@link FencepostException} if it fails, and an {@link IllegalArgumentException} for an invalid option.
 */
@NullMarked
public final class FencepostClient implements AutoCloseable {
  /** The work of an elected leader. An interrupt tells it to stop. */
  @FunctionalInterface
  public interface Leader<T extends @Nullable Object> {
    /** Leads for one term. */
    T lead(Lease lease) throws Exception;
  }

  /** The work on one shard of a group. An interrupt tells it to stop. */
  @FunctionalInterface
  public interface ShardWork {
    /** Works on a shard, which is numbered from 0. The group releases the lease. */
    void run(int shard, Lease lease) throws Exception;
  }

  /** The work of a schedule. An interrupt tells it that its lease is lost. */
  @FunctionalInterface
  public interface Job {
    /** Does one attempt at a run. It succeeds by returning, and fails by throwing. The client releases the lease. */
    void run(Lease lease, Run run) throws Exception;
  }

  private final Settings settings;
  private final Retry retry;
  private final Cleanup cleanup;
  private final Renewer renewer;
  final Lifeline lifeline;
  private final Replicas replicas = new Replicas();
  private final Set<Watch> watches = ConcurrentHashMap.newKeySet();

  FencepostClient(Settings settings, Supplier<Clock.Moment> clock) {
    this.settings = settings;
    var endpoints = new Endpoints(settings);
    retry = new Retry(endpoints, clock);
    // Releases and withdrawals have their own scope, because they continue during the close.
    cleanup = new Cleanup(new Retry(endpoints, clock));
    renewer = new Renewer(retry);
    lifeline = new Lifeline(settings, retry);
  }

  /** Creates a client from the FENCEPOST_ variables of the environment. */
  public static FencepostClient connect() {
    return builder().connect();
  }

  /** Starts the settings of a client. */
  public static ClientBuilder builder() {
    return new ClientBuilder();
  }

  /** Acquires a lease with the {@linkplain LeaseOptions#LeaseOptions() default options}. */
  public Lease acquire(String domain) throws InterruptedException {
    return acquire(domain, new LeaseOptions());
  }

  /**
   * Acquires a lease, within the wait plus the call timeout. If an interrupt races with the grant, the call either
   * withdraws the grant and throws, or returns the lease and leaves the interrupt set.
   *
   * @param domain segments of {@code [A-Za-z0-9._~:@+=-]} between single slashes, at most 255 bytes
   * @throws NotGrantedException if the domain is not available within the wait
   */
  public Lease acquire(String domain, LeaseOptions options) throws InterruptedException {
    return acquire(domain, options, new Acquire.Listener() {});
  }

  Lease acquire(String domain, LeaseOptions options, Acquire.Listener listener) throws InterruptedException {
    options.validate(domain);
    retry.scope.requireOpen();
    var done = cleanup.begin();
    var reporter = settings.listener == null ? null : new Reporter(settings.listener, cleanup, domain);
    try {
      var lease = new Acquire(retry, cleanup, settings, domain, options, listener).run(renewer, lifeline, reporter);
      if (reporter != null) reporter.acquired(lease);
      lease.requireProgress(options);
      return lease;
    } catch (InterruptedException | RuntimeException error) {
      if (reporter != null) reporter.failed(error);
      throw error;
    } finally {
      done.complete(null);
    }
  }

  /** Returns the listener's context of the current thread, or null. */
  @Nullable Supplier<LeaseListener.Scope> captureContext() {
    return settings.listener == null ? null : Reporter.orNull(settings.listener::captureContext);
  }

  /** Works like {@code acquire}, but returns nothing if the domain is not available. A wrong slot count throws. */
  public Optional<Lease> tryAcquire(String domain, LeaseOptions options) throws InterruptedException {
    try {
      return Optional.of(acquire(domain, options));
    } catch (NotGrantedException error) {
      if (!error.isRetryable()) throw error;
      return Optional.empty();
    }
  }

  /**
   * Acquires all domains or none, in an order that cannot deadlock. The wait covers all of them together. Slots and a
   * minimum hold are not allowed. A progress timeout counts from the last grant, and applies to each lease.
   *
   * @throws NotGrantedException if a domain is not available within the wait
   * @throws LeaseLostException if one lease is lost during the wait for another
   */
  public Several acquireAll(Collection<String> domains, LeaseOptions options) throws InterruptedException {
    return new Several(this, domains, options);
  }

  /**
   * Waits for the lease without a time limit, runs the leader on a new thread, releases, and returns the result. A loss
   * interrupts the leader, and the campaign starts again once it has ended.
   *
   * @throws InterruptedException after the interrupt was forwarded, the leader has ended and the lease is released
   * @throws ExecutionException if the leader throws under a lease that is not lost
   */
  public <T extends @Nullable Object> T elect(String domain, LeaseOptions options, Leader<T> leader)
      throws InterruptedException, ExecutionException {
    return Elect.run(this, domain, options, Objects.requireNonNull(leader));
  }

  /** Runs a scheduled job with the {@linkplain LeaseOptions#LeaseOptions() default options}. */
  public void schedule(String domain, Schedule schedule, Job job) throws InterruptedException {
    schedule(domain, schedule, new LeaseOptions(), job);
  }

  /**
   * Runs the job on a new thread whenever a run is due, in one of the processes that make this call. A run counts as done
   * when the job returns. After an exception, which is logged, a crash or a lost lease, the cluster grants the same run
   * again, so the job must be safe to repeat for one {@link Run#dueAt}. Missed runs follow in order. An earlier attempt in
   * a paused process may still be running, and only a guard stops its writes. See docs/guides/schedules.md.
   *
   * <p>The call returns when the client is closed. Neither that close nor an interrupt of the caller interrupts the job.
   *
   * @param options without a wait, slots, sharing or a minimum hold
   * @throws InterruptedException after a running job has ended and its lease is released
   * @throws FencepostException if it is not retryable, such as INVALID_REQUEST for an invalid cron expression
   */
  public void schedule(String domain, Schedule schedule, LeaseOptions options, Job job) throws InterruptedException {
    replicas.run(this, domain, options.withSchedule(schedule), Objects.requireNonNull(job));
  }

  /**
   * Works in a group until an interrupt or an error, with a thread for each shard. Work that throws starts again after
   * a pause. See docs/guides/groups.md.
   *
   * @param name a domain of at most 210 bytes
   * @throws InterruptedException after the worker has left and released its shards
   * @throws IllegalArgumentException if another worker has a different number of shards
   */
  public void group(String name, GroupOptions options, ShardWork work) throws InterruptedException {
    new Group(this, name, options, work).run();
  }

  /** Reads a domain or a slot linearizably. An unused domain has no lease, which is not an error. */
  public DomainInfo get(String domain) throws InterruptedException {
    var request = GetRequest.newBuilder().setDomain(domain).build();
    return Views.domain(retry.call(Rpc.GET, request, settings.callTimeoutMs).body().getDomain());
  }

  /** Returns whether a token is current. The result may be stale at once, so it does not replace a guard. */
  public boolean verify(String domain, long token) throws InterruptedException {
    var request = VerifyRequest.newBuilder().setLease(LeaseRef.newBuilder().setDomain(domain).setToken(token)).build();
    return retry.call(Rpc.VERIFY, request, settings.callTimeoutMs).body().hasCurrent();
  }

  /** Lists the domains under a prefix that are held, in cool-down or have waiters. The pages are not one snapshot. */
  public Listing list(String prefix) throws InterruptedException {
    var request = ListRequest.newBuilder().setPrefix(prefix).setPageSize(1_000);
    List<DomainInfo> domains = new ArrayList<>();
    long revision = 0;
    do {
      var page = retry.call(Rpc.LIST, request.build(), settings.callTimeoutMs).body();
      if (revision == 0) revision = page.getHeader().getRevision();
      for (var domain : page.getDomainsList()) domains.add(Views.domain(domain));
      request.setPageToken(page.getNextPageToken());
    } while (!request.getPageToken().isEmpty());
    return new Listing(revision, List.copyOf(domains));
  }

  /**
   * Checks that the cluster has a quorum and accepts this client. A reader or holder role for any prefix is enough.
   *
   * @param timeout the limit in place of the call timeout, from 100 ms to an hour
   * @throws FencepostException if the check fails
   */
  public void ping(Duration timeout) throws InterruptedException {
    Ping.run(retry, Checks.millis("timeout", timeout, Times.MIN_CALL_TIMEOUT_MS, Times.MAX_CALL_MS));
  }

  /** Starts a watch of the changes under a prefix. It reports every change after this call has returned. */
  public Watch observe(String prefix) throws InterruptedException {
    return observe(prefix, 0);
  }

  /** Starts a watch at a revision, such as that of a listing plus 1. It fails like {@link Watch#next}. */
  public Watch observe(String prefix, long fromRevision) throws InterruptedException {
    var watch = new Watch(settings, retry.endpoints, Objects.requireNonNull(prefix), fromRevision, watches::remove);
    watches.add(watch);
    try {
      retry.scope.requireOpen();
      watch.start();
      return watch;
    } catch (Throwable error) {
      watch.close();
      throw error;
    }
  }

  /**
   * Waits up to a minute for the running jobs of {@link #schedule}, and starts no further one.
   *
   * <p>Then ends all calls and watches with the code CLOSED, and releases all leases, whose holders see a loss. The work of
   * {@link #elect} and {@link #group} is interrupted first, and has 2 s to end. Work that still runs causes a warning.
   * The call gives up after 3 s without progress, and the remaining leases then expire.
   */
  @Override
  public void close() {
    // A job still needs its renewals, and may use this client for other leases.
    replicas.close();
    retry.scope.close();
    watches.forEach(Watch::close);
    renewer.revokeAll();
    cleanup.close();
    lifeline.stop();
    retry.endpoints.close();
  }
}
