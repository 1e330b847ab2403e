package dev.fencepost;

import static dev.fencepost.Support.HOUR;
import static dev.fencepost.Support.assertFails;
import static dev.fencepost.Support.failureOf;
import static dev.fencepost.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.fencepost.junit.FencepostCluster;
import dev.fencepost.shedlock.FencepostLockProvider;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockExtender;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.function.Executable;

/** The client and the ShedLock provider on a real node. */
final class ClientTest {
  @RegisterExtension static final FencepostCluster CLUSTER = new FencepostCluster(1);

  private final Support.FakeClock clock = new Support.FakeClock();
  private final FencepostClient client = clock.connect(CLUSTER.endpoints());
  private final FencepostClient other = CLUSTER.client();
  private final String domain = UUID.randomUUID().toString();
  private final BlockingQueue<Lease> started = new LinkedBlockingQueue<>();

  @AfterEach
  void stop() {
    client.close();
  }

  /** Ends a lease at the cluster, and makes the renewal due that reveals it. */
  private void supersede(String name) {
    CLUSTER.supersede(name);
    clock.pass(20);
  }

  @Test
  void theTestClusterExpiresSlots() throws InterruptedException {
    Lease slot = client.acquire(domain, new LeaseOptions().withSlots(2));
    CLUSTER.expire(slot.domain());
    assertFalse(client.verify(slot.domain(), slot.token()));
  }

  private Void workUntilInterrupted(Lease lease) throws InterruptedException {
    started.add(lease);
    Thread.sleep(Long.MAX_VALUE);
    return null;
  }

  private void assertAllFree() throws Exception {
    until(() -> other.list(domain).domains().isEmpty());
  }

  @Test
  void optionsReachTheCluster() throws Exception {
    var lease = client.acquire(domain, HOUR.withMetadata(Map.of("a", "é")).withMinHold(Duration.ofHours(1)));
    var held = assertThrows(NotGrantedException.class, () -> other.acquire(domain));
    assertEquals(Map.of("a", "é"), held.current().orElseThrow().metadata());
    assertTrue(other.verify(domain, lease.token()));
    Thread.currentThread().interrupt();
    lease.close();
    assertTrue(Thread.interrupted());
    assertFalse(other.verify(domain, lease.token()));
    assertFails(NotGrantedException.class, "cool_down", () -> other.acquire(domain));
    assertEquals(Optional.empty(), other.tryAcquire(domain, HOUR.withWait(Duration.ofMillis(50))));
    assertFails(FencepostException.class, "ttl_ms", () -> other.acquire(domain, HOUR.withTtl(Duration.ofMillis(1))));
  }

  @Test
  void aCloseEndsLeasesWaitsAndWatches() throws Exception {
    var large = HOUR.withMetadata(Map.of("fill", "x".repeat(4_000)));
    var burst = IntStream.range(0, 300).mapToObj(at -> new Task<>(() -> client.acquire(domain + at, large)).result);
    Task.all(burst.toList()).get();
    var lease = client.acquire(domain, HOUR);
    var waiter = new Task<>(() -> client.acquire(domain, HOUR.withEndlessWait()));
    var watch = client.observe(domain);
    until(() -> other.get(domain).queueLength() == 1);
    client.close();
    assertEquals("CLOSED", ((FencepostException) failureOf(waiter)).code());
    assertFails(FencepostException.class, "closed", watch::next);
    assertFails(LeaseLostException.class, "(closed)", lease::check);
    assertAllFree();
  }

  @Test
  void listenersThatBlockOrThrowDelayNothing() throws Exception {
    var lease = client.acquire(domain, HOUR);
    var kept = client.acquire(domain + "/kept", HOUR);
    var reasons = new LinkedBlockingQueue<String>();
    var barrier = new CompletableFuture<Void>();
    for (int count = 0; count < 2; count++) {
      lease.onLost(loss -> {
        throw new IllegalStateException("expected");
      });
      lease.onLost(loss -> {
        reasons.add(loss.reason());
        barrier.join();
      });
    }
    supersede(domain);
    assertEquals(List.of("force_released", "force_released"), List.of(reasons.take(), reasons.take()));
    clock.pass(20);
    until(() -> kept.remaining().toMinutes() == 58);
    barrier.complete(null);
  }

  @Test
  void aLossEndsTheWaitForSeveralDomains() throws Exception {
    other.acquire(domain + "/b", HOUR);
    var all = new Task<>(() -> client.acquireAll(List.of(domain, domain + "/b"), HOUR.withEndlessWait()));
    until(() -> other.get(domain + "/b").queueLength() == 1);
    supersede(domain);
    assertInstanceOf(LeaseLostException.class, failureOf(all));
  }

  @Test
  void anElectionCampaignsAgainUntilItIsInterrupted() throws Exception {
    var election = new Task<>(() -> client.elect(domain, HOUR, this::workUntilInterrupted));
    long first = started.take().token();
    supersede(domain);
    CLUSTER.release(domain);
    assertTrue(started.take().token() > first);
    election.interrupt();
    assertInstanceOf(InterruptedException.class, failureOf(election));
    assertEquals(domain, client.elect(domain, HOUR, Lease::domain));
    assertFails(ExecutionException.class, "expected", () -> client.elect(domain, HOUR, lease -> {
      throw new IOException("expected");
    }));
    assertAllFree();
  }

  @Nested
  final class InAGroup {
    private final BlockingQueue<Throwable> errors = new LinkedBlockingQueue<>();
    private final GroupOptions options =
        new GroupOptions(1).withTtl(Duration.ofHours(1)).withErrorHandler((error, shard) -> errors.add(error));

    private Task<Void> join(GroupOptions chosen, FencepostClient.ShardWork work) {
      return new Task<>(() -> {
        client.group(domain, chosen, work);
        return null;
      });
    }

    @Test
    void aWorkerRecoversFromEachLoss() throws Exception {
      var worker = join(options, (shard, lease) -> workUntilInterrupted(lease));
      var lease = started.take();
      for (String lost : List.of(lease.domain(), domain + "/members/" + lease.info().metadata().get("member"))) {
        supersede(lost);
        CLUSTER.release(lost);
        assertTrue(started.take().token() > lease.token());
      }
      client.close();
      assertEquals("CLOSED", ((FencepostException) failureOf(worker)).code());
      assertEquals(List.of(), List.copyOf(errors));
    }

    @Test
    void failedWorkRestartsAndStuckWorkIsAbandoned() throws Exception {
      var runs = new AtomicInteger();
      var barrier = new CompletableFuture<Void>();
      var worker = join(options.withStopTimeout(Duration.ofMillis(50)), (shard, lease) -> {
        started.add(lease);
        if (runs.incrementAndGet() == 1) throw new IOException("expected");
        barrier.join();
      });
      assertSame(started.take(), started.take());
      assertInstanceOf(IOException.class, errors.take());
      worker.interrupt();
      assertInstanceOf(InterruptedException.class, failureOf(worker));
      assertInstanceOf(TimeoutException.class, errors.take());
      assertAllFree();
      barrier.complete(null);
    }

    @Test
    void workThatClosesItsLeaseGetsANewOne() throws Exception {
      var runs = new AtomicInteger();
      join(options, (shard, lease) -> {
        try (lease) {
          started.add(lease);
          if (runs.incrementAndGet() == 1) throw new IOException("expected");
        }
      });
      var leases = List.of(started.take(), started.take(), started.take());
      assertEquals(3, leases.stream().map(Lease::token).distinct().count());
    }

    @Test
    void aHandlerThatThrowsEndsTheWorker() throws Exception {
      var strict = options.withErrorHandler((error, shard) -> {
        throw new IllegalStateException("shard " + shard.orElseThrow());
      });
      var worker = join(strict, (shard, lease) -> {
        throw new IOException("expected");
      });
      assertEquals("shard 0", failureOf(worker).getMessage());
      assertAllFree();
    }
  }

  @Nested
  final class WithShedLock {
    private final FencepostLockProvider provider = new FencepostLockProvider(client, HOUR);

    private LockConfiguration lock(String name, long atMostMs, long atLeastMs) {
      return new LockConfiguration(Instant.now(), name, Duration.ofMillis(atMostMs), Duration.ofMillis(atLeastMs));
    }

    private boolean ran(LockConfiguration lock, Executable job) throws Throwable {
      return new DefaultLockingTaskExecutor(provider).executeWithLock(() -> {
        job.execute();
        return null;
      }, lock).wasExecuted();
    }

    @Test
    void eachJobGetsItsOwnLease() throws Throwable {
      var outer = lock("daily report", 600_000, 0);
      var inner = lock("inner", 600_000, 600_000);
      assertTrue(ran(outer, () -> {
        assertEquals(Optional.empty(), provider.lock(outer));
        var lease = FencepostLockProvider.currentLease();
        assertTrue(ran(inner, () -> {
          assertEquals("shedlock/inner", FencepostLockProvider.currentLease().domain());
          assertTrue(ran(outer, () -> assertEquals(lease, FencepostLockProvider.currentLease("daily report"))));
        }));
        assertFails(IllegalStateException.class, "inner", () -> FencepostLockProvider.currentLease("inner"));
        assertEquals("shedlock/daily=20report", FencepostLockProvider.currentLease().domain());
      }));
      assertFails(IllegalStateException.class, "@SchedulerLock", FencepostLockProvider::currentLease);
      assertEquals(List.of(true, false), List.of(ran(outer, () -> {}), ran(inner, () -> {})));
    }

    @Test
    void aLossInterruptsTheJobButNotTheNextOne() throws Throwable {
      assertTrue(ran(lock(domain, 7_200_000, 0), () -> {
        LockExtender.extendActiveLock(Duration.ofHours(2), Duration.ZERO);
        clock.pass(60);
        assertThrows(InterruptedException.class, () -> Thread.sleep(60_000));
        Thread.currentThread().interrupt();
      }));
      assertTrue(ran(lock(domain + "/next", 600_000, 0), () -> Thread.sleep(1)));
    }

    @Test
    void aLossInterruptsAThreadWhoseHelperTookTheLock() {
      var held = Optional.of(lock(domain, 7_200_000, 0)).flatMap(each -> provider.lock(each)).orElseThrow();
      clock.pass(60);
      assertThrows(InterruptedException.class, () -> Thread.sleep(60_000));
      held.unlock();
    }

    @Test
    @Tag("full")
    void anExplicitCallTimeoutOutlastsTheDefault() throws Exception {
      String node = CLUSTER.leader();
      var patient = new FencepostLockProvider(client, HOUR.withCallTimeout(Duration.ofHours(1)));
      CLUSTER.pause(node);
      var waiting = new Task<>(() -> patient.lock(lock(domain, 600_000, 0)));
      try {
        for (var hasty : List.of(provider, new FencepostLockProvider(client))) {
          assertThrows(FencepostException.class, () -> hasty.lock(lock(domain + "/hasty", 600_000, 0)));
        }
      } finally {
        CLUSTER.resume(node);
      }
      waiting.result.get().orElseThrow().unlock();
    }

    @Test
    void aCloseWaitsForTheJobAndStartsNoOther() throws Exception {
      var held = provider.lock(lock(domain, 600_000, 0)).orElseThrow();
      // The job's own close must not wait for the job.
      provider.close();
      var closing = new Task<>(() -> {
        provider.close();
        return provider.lock(lock(domain + "/late", 600_000, 0));
      });
      provider.lock(lock(domain + "/nested", 600_000, 0)).orElseThrow().unlock();
      Task.await(closing.result, 200);
      assertFalse(closing.result.isDone());
      held.unlock();
      assertEquals(Optional.empty(), closing.result.get());
    }

    @Test
    void anExtendedMinimumHoldEnds() throws Exception {
      var held = provider.lock(lock(domain, 600_000, 0)).orElseThrow();
      held.extend(Duration.ofHours(1), Duration.ofMillis(100)).orElseThrow().unlock();
      until(() -> other.get("shedlock/" + domain).lease().isEmpty());
    }

    @Test
    @Tag("full")
    void anOutageBlocksOnlyTheFirstRun() throws Exception {
      var job = lock(domain, 600_000, 0);
      String node = CLUSTER.leader();
      var builder = FencepostClient.builder().endpoints(CLUSTER.endpoints()).callTimeout(Duration.ofHours(1));
      try (var patient = builder.connect(); var locks = new FencepostLockProvider(patient)) {
        CLUSTER.pause(node);
        try {
          var first = assertThrows(FencepostException.class, () -> locks.lock(job));
          assertSame(first, assertThrows(FencepostException.class, () -> locks.lock(job)));
        } finally {
          CLUSTER.resume(node);
        }
        until(() -> {
          try {
            locks.lock(job).orElseThrow().unlock();
            return true;
          } catch (FencepostException stillOpen) {
            return false;
          }
        });
      }
    }

    @Test
    void aJobThatHangsGivesUpItsLock() throws Throwable {
      // A job that hangs in a parallel stream occupies the whole common pool.
      var barrier = new Semaphore(0);
      int threads = ForkJoinPool.getCommonPoolParallelism();
      for (int count = 0; count < threads; count++) ForkJoinPool.commonPool().execute(barrier::acquireUninterruptibly);
      try {
        until(() -> barrier.getQueueLength() == threads);
        assertTrue(ran(lock("hung", 50, 0), () -> {
          other.acquire("shedlock/hung", HOUR.withEndlessWait());
          var lease = FencepostLockProvider.currentLease();
          assertEquals(Lease.State.LOST, lease.state());
          assertFails(LeaseLostException.class, "lockAtMostFor", lease::check);
        }));
      } finally {
        barrier.release(threads);
      }
    }
  }
}
