package dev.fencepost.shedlock;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.fencepost.Lease;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Deque;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;

/** One run of a job under its lease, from the lock through all extensions to the unlock. */
final class Job {
  /** Locked methods may call each other, and another thread may unlock. */
  private static final ThreadLocal<Deque<Job>> NESTED = ThreadLocal.withInitial(ConcurrentLinkedDeque::new);

  final String name;
  final Lease lease;
  private final Thread thread = Thread.currentThread();
  private final Deque<Job> nested = NESTED.get();
  private final Set<Job> running;
  private final long startedAt = System.nanoTime();
  /** The cluster enforces this hold. Only this process can enforce a longer one from an extension. */
  private final Duration minHold;
  private boolean unlocked;
  private boolean overdue;
  private volatile boolean interrupted;

  Job(String name, Lease lease, Duration minHold, Set<Job> running) {
    this.name = name;
    this.lease = lease;
    this.minHold = minHold;
    this.running = running;
  }

  /** Returns this thread's jobs, innermost first. */
  static Deque<Job> ofThisThread() {
    return NESTED.get();
  }

  SimpleLock start(LockConfiguration lock) {
    nested.push(this);
    running.add(this);
    lease.onLost(loss -> onLost());
    return new Handle(lock, Duration.ZERO);
  }

  /** A job that closes the provider, itself or through {@code System.exit}, cannot end before that close. */
  boolean delaysClose() {
    return !thread.equals(Thread.currentThread()) && Arrays.stream(thread.getStackTrace())
        .noneMatch(frame -> frame.getClassName().equals("java.lang.Runtime") && frame.getMethodName().equals("exit"));
  }

  private synchronized void onLost() {
    running.remove(this);
    // Under ShedLock's contract, a job continues after its lockAtMostFor.
    if (unlocked || overdue) return;
    interrupted = true;
    thread.interrupt();
  }

  private synchronized void expire(Duration limit) {
    overdue = lease.state() != Lease.State.LOST || overdue;
    lease.abandon("The job exceeded its lockAtMostFor of " + MILLISECONDS.convert(limit) + " ms.");
  }

  private Duration age() {
    return Duration.ofNanos(System.nanoTime() - startedAt);
  }

  private static CompletableFuture<Void> after(Duration delay) {
    return new CompletableFuture<Void>().completeOnTimeout(null, MILLISECONDS.convert(delay), MILLISECONDS);
  }

  /** ShedLock replaces a lock at each extension, and the earlier one becomes invalid. */
  private final class Handle implements SimpleLock {
    private final LockConfiguration limits;
    /** The job's age from which the limits count. */
    private final Duration from;
    private final CompletableFuture<Void> timer;
    private boolean replaced;

    Handle(LockConfiguration limits, Duration from) {
      this.limits = limits;
      this.from = from;
      timer = after(limits.getLockAtMostFor());
      timer.thenRun(() -> expire(limits.getLockAtMostFor()));
    }

    @Override
    public Optional<SimpleLock> extend(Duration atMost, Duration atLeast) {
      var next = new LockConfiguration(Instant.now(), limits.getName(), atMost, atLeast);
      synchronized (Job.this) {
        if (replaced || unlocked) throw invalid();
        // The timer may be late.
        if (age().minus(from).compareTo(limits.getLockAtMostFor()) >= 0 || !timer.cancel(false)) {
          expire(limits.getLockAtMostFor());
        }
        var state = lease.state();
        replaced = state == Lease.State.HELD || state == Lease.State.JEOPARDY;
        if (replaced) return Optional.of(new Handle(next, age()));
      }
      lease.close();
      return Optional.empty();
    }

    @Override
    public void unlock() {
      synchronized (Job.this) {
        if (replaced) throw invalid();
        if (unlocked) return;
        unlocked = true;
      }
      timer.cancel(false);
      nested.remove(Job.this);
      // The interrupt must not reach the thread's next job. An outer job that has lost its lease still needs it.
      if (interrupted && thread.equals(Thread.currentThread())) {
        Thread.interrupted();
        if (nested.stream().anyMatch(outer -> outer.interrupted)) thread.interrupt();
      }
      var hold = from.plus(limits.getLockAtLeastFor());
      var left = hold.minus(age());
      if (hold.compareTo(minHold) <= 0 || left.isNegative()) lease.close();
      // The release blocks, so it must not use the JDK's only timer thread.
      else after(left).thenRun(() -> new Thread(lease::close, "fencepost-shedlock").start());
      running.remove(Job.this);
    }

    private IllegalStateException invalid() {
      return new IllegalStateException("The lock \"" + limits.getName() + "\" was already unlocked or extended. "
          + "After an extension, use the lock that extend has returned.");
    }
  }
}
