package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.stream.Collectors.toMap;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** One worker of a group: its member lease and its view of the other workers. See docs/internals/group-protocol.md. */
final class Group implements Acquire.Listener {
  private static final int MAX_NAME_BYTES = 210;

  final GroupOptions options;
  final FencepostClient.ShardWork work;
  final FencepostClient client;
  final String name;
  final String id = UUID.randomUUID().toString();
  final LeaseOptions leaseOptions;
  /** The unit of time for roll calls and rests. */
  final long periodMs;
  private final LeaseOptions shardOptions;
  private final String membersPrefix;
  private final String shardsName;
  /** It is null without a listener. */
  private final Supplier<LeaseListener.Scope> callerContext;
  private final AtomicReference<String> lastWarning = new AtomicReference<>();
  private final CompletableFuture<Throwable> failure = new CompletableFuture<>();

  Group(FencepostClient client, String name, GroupOptions options, FencepostClient.ShardWork work) {
    Checks.domain(name, MAX_NAME_BYTES);
    this.client = client;
    this.name = name;
    this.options = options;
    this.work = Objects.requireNonNull(work);
    callerContext = client.captureContext();
    membersPrefix = name + "/members/";
    shardsName = name + "/shards";
    var terms = options.lease.withMetadata(Map.of("member", id, "shards", Integer.toString(options.shards)));
    leaseOptions = terms.withProgressTimeout(Duration.ZERO);
    // A shard's progress timeout starts with its work.
    shardOptions = leaseOptions.withSlots(options.shards);
    periodMs = Math.min(leaseOptions.template.getTtlMs(), Times.MAX_GROUP_PERIOD_MS);
  }

  /** The worker has its own thread, so that a failure on any other thread can interrupt it. */
  void run() throws InterruptedException {
    var worker = spawn(this::join);
    try {
      Throwable error = failure.get();
      if (error instanceof Error fatal) throw fatal;
      throw error instanceof RuntimeException unchecked ? unchecked : new IllegalStateException(error);
    } catch (ExecutionException impossible) {
      throw new AssertionError(impossible);
    } finally {
      worker.interrupt();
      Task.await(worker.result, LeaseOptions.ENDLESS_MS);
    }
  }

  /** Acquires a lease that the group can do without, so no retry competes with others for a full quota. */
  Lease acquireOptional(String domain) throws InterruptedException {
    return client.acquire(domain, leaseOptions, new Acquire.Listener() {
      @Override
      public boolean yieldsToQuota() {
        return true;
      }
    });
  }

  private <T> Task<T> inCallerContext(Callable<T> job) {
    return new Task<>(callerContext == null ? job : Reporter.within(callerContext, job));
  }

  /** Starts a task whose error, unless it is an interrupt, ends the worker. */
  <T> Task<T> spawn(Callable<T> job) {
    var task = inCallerContext(job);
    task.result.whenComplete((value, error) -> {
      if (error != null && !(error instanceof InterruptedException)) failure.complete(error);
    });
    return task;
  }

  @Override
  public void onRetry(FencepostException error) {
    report(error, OptionalInt.empty());
  }

  /** The handler has its own thread, where it can neither block the worker nor swallow an interrupt. */
  void report(Throwable error, OptionalInt shard) {
    spawn(Executors.callable(() -> options.onError.accept(error, shard)));
  }

  /** Logs a message, unless it repeats the last one. An error handler that throws would end the worker. */
  void warn(String message) {
    if (!message.equals(lastWarning.getAndSet(message))) Task.warn("Group " + name + ": " + message, null);
  }

  List<LeaseInfo> listWorkers() throws InterruptedException {
    return workers(list(membersPrefix)).toList();
  }

  static String idOf(LeaseInfo lease) {
    return lease.metadata().get("member");
  }

  Lease acquireShard() throws InterruptedException {
    while (true) {
      var lease = Elect.campaign(client, shardsName, shardOptions, this);
      if (shardNumber(lease.domain()) < options.shards) return lease;
      // An operator has grown the semaphore.
      lease.close();
      Elect.pause();
    }
  }

  /** The only shard of a group has no slot number. */
  static int shardNumber(String domain) {
    int mark = domain.indexOf('#');
    return mark < 0 ? 0 : Integer.parseInt(domain.substring(mark + 1));
  }

  private Void join() throws InterruptedException {
    var workers = listWorkers();
    requireAgreement(workers.stream());
    var rollCall = new RollCall(this);
    rollCall.call(workers.size());
    // The group also works without this task, whose lease a quota may deny.
    var attending = inCallerContext(rollCall::attend);
    CompletableFuture.delayedExecutor(periodMs, MILLISECONDS, Task.POOL).execute(attending::interrupt);
    var health = new Health(this);
    try {
      while (true) if (participate(health)) health.rest();
    } finally {
      attending.interrupt();
      Task.await(attending.result, LeaseOptions.ENDLESS_MS);
    }
  }

  /** Joins, and leaves after an interrupt or the loss of the member lease. Returns true if it leaves to give way. */
  private boolean participate(Health health) throws InterruptedException {
    var memberLease = Elect.campaign(client, membersPrefix + id, leaseOptions, this);
    var ended = new CountDownLatch(1);
    memberLease.onLost(loss -> ended.countDown());
    var shards = new Shards(this);
    var follower = spawn(() -> followWorkers(memberLease.token(), shards));
    var watcher = spawn(() -> health.watch(shards));
    watcher.result.thenRun(ended::countDown);
    try {
      ended.await();
      return watcher.result.isDone() && !watcher.result.isCompletedExceptionally();
    } finally {
      follower.interrupt();
      watcher.interrupt();
      var released = shards.close();
      // The other workers then already wait in the queue when each shard is released.
      memberLease.close();
      released.join();
      Task.await(watcher.result, LeaseOptions.ENDLESS_MS);
    }
  }

  private Void followWorkers(long token, Shards shards) throws InterruptedException {
    var listing = list(membersPrefix);
    var held = labelled(list(shardsName)).filter(this::isShard).toList();
    requireAgreement(Stream.concat(held.stream(), workers(listing).filter(each -> each.token() < token)));
    var counts = held.stream().collect(toMap(Group::idOf, each -> 1, Integer::sum)).values();
    int older = (int) workers(listing).filter(each -> each.token() < token).count();
    int size = TargetShards.estimateSize(options.shards, counts, older, options.rebalanceDelayMs == 0 ? 0 : queued());
    var target = new TargetShards(options, size, shards::resize);
    while (true) {
      var tokens = new HashMap<String, Long>();
      workers(listing).filter(this::agrees).forEach(each -> tokens.put(each.domain(), each.token()));
      target.update(tokens.values(), token);
      try (var watch = client.observe(membersPrefix, listing.revision() + 1)) {
        while (true) {
          for (var change : watch.next().changes()) apply(change, tokens);
          target.update(tokens.values(), token);
        }
      } catch (FencepostException error) {
        if (error.is(FencepostException.CLOSED)) throw error;
        onRetry(error);
        Elect.pause();
        listing = list(membersPrefix);
      }
    }
  }

  private void apply(Change change, Map<String, Long> tokens) {
    if (change instanceof Change.Ended ended) tokens.remove(ended.domain(), ended.token());
    if (change instanceof Change.Granted granted && isMemberLease(granted.lease()) && agrees(granted.lease())) {
      tokens.put(granted.lease().domain(), granted.lease().token());
    }
  }

  private int queued() throws InterruptedException {
    while (true) {
      try {
        return client.get(shardsName).queueLength();
      } catch (FencepostException error) {
        Elect.pauseOrThrow(error, this);
      }
    }
  }

  private Listing list(String prefix) throws InterruptedException {
    while (true) {
      try {
        return client.list(prefix);
      } catch (FencepostException error) {
        Elect.pauseOrThrow(error, this);
      }
    }
  }

  /** With two numbers of shards, a key would belong to two shards at once. */
  private void requireAgreement(Stream<LeaseInfo> leases) {
    leases.forEach(lease -> Checks.require(agrees(lease),
        "Group %s: this worker has %d shards, but \"%s\" has %d. Stop all workers before you change the number.",
        name, options.shards, lease.holder(), shardsOf(lease)));
  }

  private Stream<LeaseInfo> workers(Listing listing) {
    return labelled(listing).filter(this::isMemberLease);
  }

  static Stream<LeaseInfo> labelled(Listing listing) {
    return listing.domains().stream().flatMap(domain -> domain.lease().stream()).filter(lease -> shardsOf(lease) > 0);
  }

  private boolean isMemberLease(LeaseInfo lease) {
    return lease.domain().equals(membersPrefix + lease.metadata().get("member"));
  }

  private boolean isShard(LeaseInfo lease) {
    return lease.domain().split("#", 2)[0].equals(shardsName) && shardNumber(lease.domain()) < shardsOf(lease);
  }

  private boolean agrees(LeaseInfo lease) {
    return shardsOf(lease) == options.shards;
  }

  /** Returns 0 for a lease without the labels of a group. */
  private static int shardsOf(LeaseInfo lease) {
    String shards = lease.metadata().getOrDefault("shards", "");
    boolean valid = lease.metadata().containsKey("member") && shards.matches("[1-9]\\d?\\d?|1000");
    return valid ? Integer.parseInt(shards) : 0;
  }
}
