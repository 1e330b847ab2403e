package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.fencepost.v1.LeaseServiceGrpc;
import dev.fencepost.v1.LifelineRequest;
import dev.fencepost.v1.LifelineResponse;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;

/**
 * The attempts of one lifeline id, on one thread. The leader takes the close of the highest number that it knows for a
 * death, and it may know an attempt that has had no message. So once an attempt has sent its request, only the message
 * of a later one closes it.
 */
final class LifelineAttempts {
  private static final String REJECTED = "The lifeline was rejected, so a lease with crashGrace relies on its TTL: ";
  private static final String UNCONFIRMED =
      "No node has confirmed the lifeline, so a lease with crashGrace may rely on its TTL. "
          + "Check that the nodes are reachable, and that no proxy buffers responses.";
  /** Enough to get past three silent nodes. At this limit, the next attempt waits for the end of another. */
  private static final int MAX_OPEN_ATTEMPTS = 4;

  final String id = UUID.randomUUID().toString();
  /** Completes when the first attempt has an outcome. */
  final CompletableFuture<Void> tried = new CompletableFuture<>();
  private final Settings settings;
  private final Retry retry;
  private final Set<Lease> leases;
  private final Consumer<String> warn;
  private final Scope scope = new Scope();
  private final BlockingQueue<Step> events = new LinkedBlockingQueue<>();
  private final List<Attempt> open = new ArrayList<>();
  /** It has the number of the newest attempt. */
  private final LifelineRequest.Builder request = LifelineRequest.newBuilder().setId(id);
  private final long startedAt = Clock.ms();
  private final Step openNext = this::openIfRoom;
  /** Runs at {@code dueAt}, and leads to the next attempt. Only the newest attempt sets it. */
  private Step next = openNext;
  private long dueAt = startedAt;
  private int turn;
  private boolean wasEverConfirmed;
  private long brokenAt = Long.MAX_VALUE;
  private long backoffMs = Times.LIFELINE_BACKOFF_MS;
  private long paceMs;

  private interface Step {
    void run() throws InterruptedException;
  }

  LifelineAttempts(Settings settings, Retry retry, Set<Lease> leases, Consumer<String> warn) {
    this.settings = settings;
    this.retry = retry;
    this.leases = leases;
    this.warn = warn;
  }

  /** Makes attempts until {@link #stop}. */
  void keepOpen() {
    String endpoints = String.join(",", new TreeSet<>(settings.addresses));
    request.setRoute(HexFormat.of().formatHex(Names.sha256(Checks.utf8("An endpoint", endpoints))));
    turn = retry.endpoints.policy.chooseFollower(Clock.ms());
    try {
      while (true) runStep();
    } catch (FencepostException | InterruptedException _) {
      // The lifeline was stopped.
    } finally {
      tried.complete(null);
      closeBefore(Integer.MAX_VALUE);
    }
  }

  /** Any thread may call it. */
  void stop() {
    scope.close();
    events.add(scope::requireOpen);
  }

  private void runStep() throws InterruptedException {
    try {
      Step event = events.poll(dueAt - Clock.ms(), MILLISECONDS);
      scope.requireOpen();
      (event == null ? next : event).run();
    } catch (OutOfMemoryError _) {
      // A JVM survives a lack of heap. Without this thread, it would look dead.
      request.setResumed(wasEverConfirmed);
      schedule(Times.LIFELINE_BACKOFF_MS, openNext);
    }
  }

  private void openIfRoom() throws InterruptedException {
    boolean isUnconfirmed = !wasEverConfirmed && Clock.ms() - startedAt >= Times.LIFELINE_UNCONFIRMED_MS;
    boolean isFull = open.size() >= MAX_OPEN_ATTEMPTS;
    if (isUnconfirmed || isFull) warn.accept(UNCONFIRMED);
    if (isFull) {
      // Only an event can make room. This step stays due meanwhile.
      events.take().run();
      return;
    }
    var endpoint = retry.endpoints.all.get(Math.floorMod(turn++, retry.endpoints.all.size()));
    try {
      String token = settings.awaitBearerToken(Times.FIRST_ATTEMPT_MS, scope);
      request.setNumber(request.getNumber() + 1);
      new Attempt(endpoint, token, request.build()).start();
    } catch (FencepostException _) {
      // Without a token or valid TLS files, nothing was sent.
      tried.complete(null);
      schedule(Clock.jitter(Times.LIFELINE_BACKOFF_MS), openNext);
    }
  }

  private void closeBefore(int number) {
    while (!open.isEmpty() && open.getFirst().own.getNumber() < number) open.getFirst().close();
  }

  private void afterRejection(FencepostException error) {
    if (!error.isRetryable() || error.is("QUOTA_EXCEEDED")) {
      warn.accept(REJECTED + error.getMessage());
    }
    // A cluster below version 7 responds with the second.
    if (error.is("QUOTA_EXCEEDED", "INVALID_REQUEST")) schedule(Clock.jitter(Times.LIFELINE_REJECTED_MS), openNext);
    else backOff();
  }

  private void backOff() {
    schedule(Clock.jitter(backoffMs) + upTo(spreadMs()), openNext);
    backoffMs = Math.min(2 * backoffMs, Times.MAX_LIFELINE_BACKOFF_MS);
  }

  private void resume(long pauseMs) {
    request.setResumed(wasEverConfirmed);
    long graceMs = leases.stream().mapToLong(lease -> lease.crashGraceMs).min().orElse(Checks.DAY_MS);
    // The cap narrows the range. A cap on the result would make most of a fleet return at the same moment.
    schedule(pauseMs + upTo(Math.min(spreadMs(), graceMs / 2 - pauseMs)), openNext);
  }

  /** A renewal saves the leases even if no lifeline can be opened. */
  private void noteBreak() {
    brokenAt = Math.min(brokenAt, Clock.ms());
    long now = retry.clock.get().monotonicMs();
    long delayMs = Times.LIFELINE_SETTLE_MS + upTo(Times.LIFELINE_HARMLESS_MS - Times.LIFELINE_SETTLE_MS);
    for (var lease : leases) {
      lease.renewAt(now + delayMs);
      lease.doubtUntil(now + Times.LIFELINE_SETTLE_MS);
    }
  }

  private void schedule(long delayMs, Step step) {
    dueAt = Clock.ms() + delayMs;
    next = step;
  }

  private long spreadMs() {
    return Math.max(paceMs - Times.MIN_PACE_MS, retry.endpoints.policy.spreadMs());
  }

  private static long upTo(long ms) {
    return ThreadLocalRandom.current().nextLong(ms + 1);
  }

  /** One stream. It is not tracked by {@link Liveness}, because any close looks like a death. */
  private final class Attempt {
    private final Endpoint endpoint;
    private final String token;
    private final LifelineRequest own;
    private final Link link;
    private final CompletableFuture<Void> connectLimit = new CompletableFuture<>();
    private ClientCall<LifelineRequest, LifelineResponse> call;
    private long calledAt;
    private boolean isSent;
    private boolean isConfirmed;
    private boolean isDraining;

    Attempt(Endpoint endpoint, String token, LifelineRequest own) {
      this.endpoint = endpoint;
      this.token = token;
      this.own = own;
      link = endpoint.newLifelineLink();
    }

    void start() {
      calledAt = Clock.ms();
      connectLimit.completeOnTimeout(null, Times.LIFELINE_CONNECT_MS, MILLISECONDS)
          .thenRun(() -> post(this::endUnlessSent));
      open.add(this);
      link.followConnection(() -> post(this::send), () -> post(this::onDraining));
      call = link.start(LeaseServiceGrpc.getLifelineMethod(), CallOptions.DEFAULT, token,
          message -> post(() -> onMessage(message)), error -> post(() -> onEnd(error)));
      schedule(Times.LIFELINE_OPEN_MS, this::onSilence);
    }

    void close() {
      open.remove(this);
      connectLimit.cancel(false);
      link.release();
    }

    private void post(Runnable event) {
      events.add(() -> {
        if (open.contains(this)) event.run();
      });
    }

    /** The request waits for the connection, so that this thread knows whether a close is harmless. */
    private void send() {
      // A lack of heap may have interrupted the start.
      if (call == null) return;
      isSent = true;
      call.request(1);
      call.sendMessage(own);
      call.halfClose();
    }

    private void endUnlessSent() {
      if (!isSent) onEnd(FencepostException.unreachable(link.address + ": the lifeline has no connection."));
    }

    /** The header's revision and leader are old, so the client must not learn them. */
    private void onMessage(LifelineResponse message) {
      call.request(1);
      isConfirmed = true;
      paceMs = message.getHeader().getPaceMs();
      tried.complete(null);
      closeBefore(own.getNumber());
      // A proxy that buffers delivers a message only when a later attempt has ended the stream.
      if (!isNewest()) return;
      // A renewal reveals whether the break has outlasted the grace.
      if (Clock.ms() - brokenAt > Times.LIFELINE_HARMLESS_MS) {
        long now = retry.clock.get().monotonicMs();
        leases.forEach(lease -> lease.renewAt(now));
      }
      request.setResumed(false);
      wasEverConfirmed = true;
      brokenAt = Long.MAX_VALUE;
      if (isDraining) return;
      backoffMs = Times.LIFELINE_BACKOFF_MS;
      schedule(Times.LIFELINE_SILENCE_MS, this::onSilence);
    }

    private void onSilence() {
      tried.complete(null);
      endpoint.noteFailure(link);
      // A proxy may have closed the node's side of a silent stream.
      if (isConfirmed) noteBreak();
      replace();
    }

    private void onDraining() {
      isDraining = true;
      if (isNewest()) replace();
    }

    /** The backoff spares an overloaded node, and a proxy that sends GOAWAY after every request. */
    private void replace() {
      if (isConfirmed) resume(0);
      else backOff();
    }

    private void onEnd(FencepostException end) {
      close();
      tried.complete(null);
      // A node does not report a stream that it has ended itself.
      boolean wasRejected = !end.is(FencepostException.UNREACHABLE, FencepostException.UNEXPECTED);
      if (!wasRejected && isConfirmed) noteBreak();
      if (!isNewest()) return;
      if (!link.unimplemented) endpoint.noteFailure(link);
      if (link.unimplemented && !wasEverConfirmed) {
        // A proxy does not forward the method.
        warn.accept(REJECTED + end.getMessage());
        schedule(Clock.jitter(Times.LIFELINE_REJECTED_MS), openNext);
      } else if (wasRejected) {
        afterRejection(endpoint.classify(end, token));
      } else if (isConfirmed) {
        resume(0);
      } else if (Clock.ms() - calledAt >= Times.LIFELINE_SLOW_MS) {
        backOff();
      } else {
        resume(Clock.jitter(Times.LIFELINE_BACKOFF_MS));
      }
    }

    private boolean isNewest() {
      return own.getNumber() == request.getNumber();
    }
  }
}
