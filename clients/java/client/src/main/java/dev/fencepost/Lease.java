package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.fencepost.v1.AcquireResponse;
import dev.fencepost.v1.EndReason;
import dev.fencepost.v1.Ended;
import dev.fencepost.v1.LeaseRef;
import dev.fencepost.v1.ReleaseRequest;
import dev.fencepost.v1.ReleaseResponse;
import dev.fencepost.v1.WorkOutcome;
import java.time.Duration;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * A granted lease, which the client renews until {@link #close}. Any thread may use it. Every query reads the clock, so
 * the result is right even just after a pause. A lease keeps its token for life, and is not reentrant.
 */
@NullMarked
public final class Lease implements AutoCloseable, FencedLease {
  /** The states of a lease. The last two are final. */
  public enum State {
    /** The holder may work. */
    HELD,
    /**
     * The process was paused, or its clocks disagree, by over a third of the TTL, or the lifeline of a lease with a
     * crash grace broke. The next renewal decides.
     */
    JEOPARDY,
    /** The safe deadline or the progress timeout passed, the cluster ended the lease, or the client ended it. */
    LOST,
    /** The holder released the lease. */
    RELEASED
  }

  private static final long NEVER = Long.MAX_VALUE;
  private static final int VISITS_PER_TTL = 12;

  final LeaseRef ref;
  final long ttlMs;
  /** It is 0 unless the cluster honours the option. */
  final long crashGraceMs;
  /** Completes under the lock, at the loss or the release. */
  final CompletableFuture<Void> ended = new CompletableFuture<>();
  /** The error of the last renewal, or null. */
  volatile @Nullable FencepostException renewalError;
  /** Tells the renewer that something is due earlier. It takes the renewer's lock, so it never runs under this one. */
  volatile Runnable reschedule = () -> {};
  private volatile boolean endedBeforeRelease;
  /** Whether the work's last run has failed. */
  private volatile boolean workFailed;
  /** Unlike {@link #workFailed}, it includes work that was told to stop. */
  private volatile boolean workUnfinished;
  private volatile boolean runCompleted;
  /** It is null unless the lease was granted for a schedule. */
  private final @Nullable Run run;
  private final LeaseInfo info;
  private final Grant grant;
  private final Supplier<Clock.Moment> clock;
  private final Cleanup cleanup;
  private final long releaseWaitMs;
  /** It is null without a listener. */
  private final @Nullable Reporter reporter;
  private final CompletableFuture<LeaseLostException> loss = new CompletableFuture<>();
  /** The lock is private, so a user who synchronizes on the lease cannot block the renewer. */
  private final Object lock = new Object();
  private State state = State.HELD;
  private Clock.Moment confirmedAt;
  /** The monotonic time at which the renewer last looked at this lease. A long gap reveals a pause. */
  private long visitedAt;
  private long jeopardySince;
  private long doubtedUntil = NEVER;
  /** The monotonic time of a renewal that the lifeline has asked for. */
  private long extraRenewalAt = NEVER;
  private long progressTimeoutMs;
  private long progressAt;
  private boolean hasCoolDown;
  private CompletableFuture<Void> release = CompletableFuture.completedFuture(null);
  /** Completes with true when the work under this lease ends. It is null unless the client runs such work. */
  private @Nullable CompletableFuture<Boolean> work;

  Lease(
      Retry.Reply<AcquireResponse> reply, Clock.Moment confirmedAt, Supplier<Clock.Moment> clock, Cleanup cleanup,
      long callTimeoutMs, @Nullable Reporter reporter) {
    this.reporter = reporter;
    this.confirmedAt = confirmedAt;
    this.clock = clock;
    this.cleanup = cleanup;
    var header = reply.header();
    ref = refOf(reply.body().getGranted());
    info = Views.lease(reply.body().getGranted());
    grant = new Grant(info.domain(), info.token(), "fencepost:" + header.getCluster(), header.getIncarnation());
    ttlMs = info.ttl().toMillis();
    crashGraceMs = reply.body().getGranted().getCrashGraceMs();
    run = runOf(reply.body().getGranted());
    releaseWaitMs = Math.min(ttlMs, callTimeoutMs);
    visitedAt = clock.get().monotonicMs();
  }

  /** Returns the domain. For a semaphore it is the slot, such as {@code gpu#2}. */
  public String domain() {
    return info.domain();
  }

  /** Returns the fencing token, which is positive and below 2^53. */
  public long token() {
    return info.token();
  }

  @Override
  public boolean isShared() {
    return info.shared();
  }

  @Override
  public Grant grant() {
    return grant;
  }

  /** Returns the cluster's record of the grant. */
  public LeaseInfo info() {
    return info;
  }

  /** Returns the current state. */
  public State state() {
    synchronized (lock) {
      State current = ownState();
      return current == State.HELD && doubtedUntil != NEVER ? State.JEOPARDY : current;
    }
  }

  /** Ignores a broken lifeline. Otherwise every crash of a node would end the work of healthy holders. */
  private State ownState() {
    synchronized (lock) {
      return update(clock.get());
    }
  }

  /** Returns whether {@link #check} passes. A pause can follow any check, so writes still need a guard. */
  public boolean isHeld() {
    return ownState() == State.HELD;
  }

  /** Returns the time until the safe deadline, or zero unless the lease is held. */
  public Duration remaining() {
    synchronized (lock) {
      var now = clock.get();
      return update(now) == State.HELD ? Duration.ofMillis(leftMs(now)) : Duration.ZERO;
    }
  }

  /** Throws a {@link LeaseLostException} after the lease's end, and in a jeopardy from a pause or a clock jump. */
  public void check() {
    State current = ownState();
    if (current == State.HELD) return;
    // Each caller gets its own exception, because try-with-resources changes one.
    if (current != State.LOST) throw new LeaseLostException(this, current.name().toLowerCase(Locale.ROOT), "", "");
    throw newLoss(/* mayHaveWorked= */ true);
  }

  /** Returns a new exception for a lease that is lost. */
  LeaseLostException newLoss(boolean mayHaveWorked) {
    var lost = loss.join();
    return new LeaseLostException(this, lost.reason(), lost.by(), lost.detail, mayHaveWorked);
  }

  /**
   * Starts the {@linkplain LeaseOptions#withProgressTimeout progress timeout} again. Call it after each step of the
   * work, and not from a timer, which would keep running while the work hangs. It sends nothing, never throws, and has
   * no effect without the option or on an ended lease.
   */
  public void progress() {
    synchronized (lock) {
      if (progressTimeoutMs == 0) return;
      var now = clock.get();
      update(now);
      progressAt = now.monotonicMs();
    }
  }

  /**
   * Calls the listener once if the lease is or becomes lost. A release is no loss. The listener has a thread of its
   * own, so it may block. Its exception is logged.
   */
  public void onLost(Consumer<? super LeaseLostException> listener) {
    loss.thenAcceptAsync(listener, Task.POOL).whenComplete((_, error) -> {
      if (error != null) Task.warn("A listener of the " + this + " failed.", error.getCause());
    });
  }

  /**
   * Releases the lease unless it has ended. Waits for the cluster for at most the TTL or the call timeout, also on an
   * interrupted thread. It never throws: a lease that cannot be released expires.
   */
  @Override
  public void close() {
    release(releaseWaitMs >= Times.FIRST_ATTEMPT_MS).join();
  }

  /**
   * Releases the lease although its holder may still be working, as a watchdog would. The holder sees a loss with the
   * reason {@code abandoned}, and with {@code why} in its message. It does not wait, and ignores an ended lease.
   */
  public void abandon(@Nullable String why) {
    revoke("abandoned", why);
  }

  /**
   * Passes the work's exception to the client's listener, as the {@link LeaseEvent#error} of this lease's end. Call it
   * before {@link #close}, which cannot see an exception. {@code elect}, {@code group} and {@code schedule} call it
   * themselves. It ignores an interrupt and a jeopardy, which only tell the work to stop. The cluster's history then shows
   * the work as failed, but never gets the exception's text. A scheduled run is repeated after any exception that is passed
   * here. Null clears an earlier failure.
   */
  public void reportFailure(@Nullable Throwable error) {
    if (error == null) {
      clearFailure();
      return;
    }
    workUnfinished = true;
    boolean obeyed = error instanceof LeaseLostException lost ? lost.reason().equals("jeopardy") : Elect.isStop(error);
    if (obeyed) return;
    // Work may learn of the client's close through the loss of its lease.
    workFailed = !(error instanceof LeaseLostException stop && stop.reason().equals("closed"));
    if (reporter != null) reporter.setWorkError(error);
  }

  @Override
  public String toString() {
    return "lease on " + domain() + " with token " + token();
  }

  /** A reader renews and releases its share, although it presents the domain's token. */
  static LeaseRef refOf(dev.fencepost.v1.Lease lease) {
    if (lease.hasShare()) return lease.getShare();
    return LeaseRef.newBuilder().setDomain(lease.getDomain()).setToken(lease.getToken()).build();
  }

  private static @Nullable Run runOf(dev.fencepost.v1.Lease lease) {
    if (!lease.hasRun()) return null;
    return new Run(Instant.ofEpochMilli(lease.getRun().getDueAtUnixMs()), lease.getRun().getAttempt());
  }

  /** Returns the attempt that the lease of a schedule is for. */
  Run run() {
    return Objects.requireNonNull(run);
  }

  /** Makes the release complete the scheduled run, unless the job has reported a failure. */
  void completeRun() {
    runCompleted = !workUnfinished;
  }

  /** Returns whether the lease is lost, or its release has found that the cluster had ended it. */
  boolean wasLost() {
    return endedBeforeRelease || state() == State.LOST;
  }

  boolean hasHung() {
    return state() == State.LOST && loss.join().reason().equals("no_progress");
  }

  /** Starts the progress timeout, if the options have one. */
  void requireProgress(LeaseOptions options) {
    if (options.progressTimeoutMs == 0) return;
    synchronized (lock) {
      progressAt = clock.get().monotonicMs();
      progressTimeoutMs = options.progressTimeoutMs;
      hasCoolDown = options.template.getCoolDownMs() > 0;
    }
    reschedule.run();
  }

  /** Suspends the progress timeout until {@link #requireProgress}, unless it has passed. */
  void suspendProgress() {
    synchronized (lock) {
      progress();
      progressTimeoutMs = 0;
    }
  }

  /** Records that work runs until {@link #release}, so that the close of the client waits for it. */
  void beginWork() {
    synchronized (lock) {
      work = new CompletableFuture<>();
    }
  }

  /** Forgets the failure of the work's earlier run. */
  void clearFailure() {
    workFailed = false;
    workUnfinished = false;
    if (reporter != null) reporter.setWorkError(null);
  }

  /** Returns work that reports its failure, and runs in the listener's context for this lease. */
  <T> Callable<T> aroundWork(Callable<T> job) {
    Callable<T> reporting = () -> {
      try {
        return job.call();
      } catch (Throwable error) {
        reportFailure(error);
        throw error;
      }
    };
    return reporter == null ? reporting : reporter.aroundWork(reporting);
  }

  /** Works like {@link #close}, without the wait. */
  CompletableFuture<Void> release() {
    return release(false);
  }

  private CompletableFuture<Void> release(boolean mayBlock) {
    long endsAt = Clock.ms() + releaseWaitMs;
    Cleanup.Call<ReleaseRequest, ReleaseResponse> call;
    CompletableFuture<Void> released;
    synchronized (lock) {
      update(clock.get());
      if (work != null) work.complete(true);
      if (!isAlive()) return release;
      state = State.RELEASED;
      ended.complete(null);
      report(LeaseEvent.Type.RELEASED, "");
      call = prepareRelease();
      released = call.response.thenAccept(this::reportEarlierLoss);
      release = released;
    }
    if (mayBlock) call.startHere();
    else call.start();
    return released.completeOnTimeout(null, endsAt - Clock.ms(), MILLISECONDS);
  }

  /** Releases the lease for someone other than its holder, who therefore sees a loss. */
  void revoke(String reason, @Nullable String detail) {
    synchronized (lock) {
      update(clock.get());
      if (!isAlive()) return;
      lose(reason, "", detail);
      release = work != null && reason.equals("closed") ? releaseAfter(work) : sendRelease();
    }
  }

  /** Records that the renewer runs, and returns the state. */
  State visit(Clock.Moment now) {
    synchronized (lock) {
      update(now);
      visitedAt = now.monotonicMs();
      return state;
    }
  }

  /** Returns the time until the renewer must look for a suspend, the safe deadline or the progress timeout. */
  long msUntilVisit(Clock.Moment now) {
    synchronized (lock) {
      long untilHungMs = progressTimeoutMs == 0 ? NEVER : progressAt + progressTimeoutMs - now.monotonicMs();
      return Math.min(visitIntervalMs(), Math.min(leftMs(now), untilHungMs));
    }
  }

  /** Asks for a renewal that is sent at this monotonic time, even if an earlier one succeeds. */
  void renewAt(long time) {
    synchronized (lock) {
      extraRenewalAt = time;
    }
    reschedule.run();
  }

  /** Starts a jeopardy that only a renewal from this monotonic time on can end. */
  void doubtUntil(long time) {
    synchronized (lock) {
      doubtedUntil = time;
    }
  }

  /** Returns the time until the next renewal. A regular one is due after {@code dueFraction} of the TTL. */
  long msUntilRenewal(Clock.Moment now, double dueFraction) {
    synchronized (lock) {
      long regularMs = (long) (ttlMs * dueFraction) - now.msSince(confirmedAt);
      if (extraRenewalAt != NEVER) return Math.min(regularMs, extraRenewalAt - now.monotonicMs());
      return state == State.JEOPARDY ? 0 : regularMs;
    }
  }

  /** Moves the deadline. A response that arrives after the deadline does not revive the lease. */
  void confirm(Clock.Moment sentAt, Clock.Moment now) {
    synchronized (lock) {
      if (update(now) == State.JEOPARDY && sentAt.monotonicMs() >= jeopardySince) state = State.HELD;
      // A late response may follow that of its own retry.
      if (sentAt.monotonicMs() >= confirmedAt.monotonicMs()) confirmedAt = sentAt;
      if (sentAt.monotonicMs() >= extraRenewalAt) extraRenewalAt = NEVER;
      if (sentAt.monotonicMs() >= doubtedUntil) doubtedUntil = NEVER;
      renewalError = null;
    }
  }

  void lose(Ended end) {
    lose(Views.reason(end.getReason()), end.getBy(), end.getNote());
  }

  private void lose(String reason, String by, @Nullable String detail) {
    synchronized (lock) {
      if (!isAlive()) return;
      state = State.LOST;
      // A shutdown is no loss for the metrics, although the holder must stop.
      if (reason.equals("closed")) report(LeaseEvent.Type.RELEASED, "");
      else report(LeaseEvent.Type.LOST, reason);
      loss.complete(new LeaseLostException(this, reason, by, detail));
      ended.complete(null);
      if (!reason.equals("closed")) Task.warn(loss.join().getMessage(), null);
    }
  }

  private void report(LeaseEvent.Type type, String reason) {
    if (reporter != null) reporter.post(type, reason);
  }

  private State update(Clock.Moment now) {
    if (!isAlive()) return state;
    long pausedMs = now.monotonicMs() - visitedAt - visitIntervalMs();
    long doubtMs = Math.max(pausedMs, now.disagreementMsSince(confirmedAt));
    // After a pause past both limits, the earlier one is the cause.
    long heldUntil = now.monotonicMs() + Math.min(leftMs(now), 0);
    long hangsAt = progressAt + progressTimeoutMs;
    if (progressTimeoutMs > 0 && hangsAt <= heldUntil) {
      lose("no_progress", "", "Its work did not call progress() within progressTimeout.");
      // Only an expiry starts a cool-down.
      if (!hasCoolDown) release = sendRelease();
    } else if (leftMs(now) <= 0) {
      var error = renewalError;
      lose("deadline", "", error == null ? "No renewal succeeded in time." : "A renewal failed: " + error.getMessage());
    } else if (state == State.HELD && doubtMs > ttlMs / 3) {
      state = State.JEOPARDY;
      jeopardySince = now.monotonicMs();
      Task.POOL.execute(reschedule);
    }
    return state;
  }

  private long visitIntervalMs() {
    return Math.min(Times.CLOCK_CHECK_MS, ttlMs / VISITS_PER_TTL);
  }

  private boolean isAlive() {
    return state == State.HELD || state == State.JEOPARDY;
  }

  private long leftMs(Clock.Moment now) {
    return Clock.safeMs(ttlMs) - now.msSince(confirmedAt);
  }

  private CompletableFuture<Void> releaseAfter(CompletableFuture<Boolean> work) {
    var pending = cleanup.begin();
    return work.completeOnTimeout(false, Times.CLOSE_WORK_MS, MILLISECONDS).thenComposeAsync(inTime -> {
      var sent = sendRelease();
      if (!inTime) {
        Task.warnNow("The work under the " + this + " still runs " + Times.CLOSE_WORK_MS
            + " ms after the close of the client, "
            + "and the lease is released. Make the work end on an interrupt, or close the client after the work.");
      }
      cleanup.noteProgress();
      pending.complete(null);
      return sent;
    }, Task.POOL);
  }

  private CompletableFuture<Void> sendRelease() {
    var released = prepareRelease().start().thenAccept(this::reportEarlierLoss);
    return released.completeOnTimeout(null, releaseWaitMs, MILLISECONDS);
  }

  private Cleanup.Call<ReleaseRequest, ReleaseResponse> prepareRelease() {
    // After one TTL the lease has expired anyway.
    return cleanup.prepare(Rpc.RELEASE, ReleaseRequest.newBuilder().setLease(ref).setOutcome(outcome()).build(), ttlMs);
  }

  private WorkOutcome outcome() {
    if (runCompleted) return WorkOutcome.WORK_OUTCOME_SUCCEEDED;
    String lossReason = loss.isDone() ? loss.join().reason() : "";
    return switch (lossReason) {
      case "no_progress" -> WorkOutcome.WORK_OUTCOME_NO_PROGRESS;
      case "abandoned" -> WorkOutcome.WORK_OUTCOME_ABANDONED;
      default -> workFailed ? WorkOutcome.WORK_OUTCOME_FAILED : WorkOutcome.WORK_OUTCOME_UNSPECIFIED;
    };
  }

  private void reportEarlierLoss(ReleaseResponse response) {
    if (response == null) return;
    endedBeforeRelease = response.hasEnded() && response.getEnded().getReason() != EndReason.END_REASON_RELEASED;
    var end = response.getEnded();
    // An expiry by the TTL is no loss here, because the work ended before the safe deadline.
    if (end.getReason() != EndReason.END_REASON_FORCE_RELEASED && !end.getBy().equals("lifeline")) return;
    String reason = Views.reason(end.getReason());
    if (!loss.isDone() || loss.join().reason().equals("closed")) {
      report(LeaseEvent.Type.LOST_BEFORE_RELEASE, reason);
    }
    Task.warnNow(new LeaseLostException(this, reason, end.getBy(), end.getNote()).getMessage());
  }
}
