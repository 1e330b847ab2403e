package dev.fencepost;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Sends releases and withdrawals. Their retries have their own threads, which no interrupt or timeout stops. */
final class Cleanup {
  private static final int THREADS = 128;

  private final Retry retry;
  private final Set<CompletableFuture<?>> pending = ConcurrentHashMap.newKeySet();
  private final Queue<Runnable> queue = new ArrayDeque<>();
  private int running;
  /** When the close began, or when a task last succeeded. */
  private volatile long progressAt;

  Cleanup(Retry retry) {
    this.retry = retry;
  }

  /** A call that is retried until its timeout. Its creator must call one of its two methods. */
  final class Call<Q, R> {
    /** Has null after a failure. */
    final CompletableFuture<R> response = new CompletableFuture<>();
    private final CompletableFuture<Void> done = begin();
    private final Rpc<Q, R> rpc;
    private final Q request;
    private final long endsAt;

    private Call(Rpc<Q, R> rpc, Q request, long timeoutMs) {
      this.rpc = rpc;
      this.request = request;
      endsAt = Clock.ms() + timeoutMs;
    }

    CompletableFuture<R> start() {
      enqueue(() -> {
        try {
          if (Clock.ms() >= endsAt) return;
          response.complete(retry.call(rpc, request, endsAt - Clock.ms()).body());
          noteProgress();
        } catch (RuntimeException | InterruptedException error) {
          Task.warn("A " + rpc.method().getBareMethodName() + " failed, so its lease must expire: " + error, null);
        } finally {
          response.complete(null);
          done.complete(null);
        }
      });
      return response;
    }

    /** Makes the first attempt on this thread, which saves a caller that would wait anyway two switches of threads. */
    void startHere() {
      try {
        response.complete(retry.attempt(retry.endpoints.choose(rpc), rpc, request, Times.FIRST_ATTEMPT_MS).body());
        noteProgress();
        done.complete(null);
      } catch (InterruptedException _) {
        Thread.currentThread().interrupt();
      } catch (RuntimeException _) {
        // The retries report a failure that lasts.
      } finally {
        if (!done.isDone()) start();
      }
    }
  }

  <Q, R> Call<Q, R> prepare(Rpc<Q, R> rpc, Q request, long timeoutMs) {
    return new Call<>(rpc, request, timeoutMs);
  }

  /** Makes {@link #close} wait until the caller completes the returned future. */
  CompletableFuture<Void> begin() {
    var done = new CompletableFuture<Void>();
    pending.add(done);
    done.thenRun(() -> pending.remove(done));
    return done;
  }

  /** Starts the time limit of {@link #close} again. A call that has failed or timed out is no progress. */
  void noteProgress() {
    progressAt = Clock.ms();
  }

  /** Gives up after the limit has passed without progress. The remaining leases then expire. */
  void close() {
    noteProgress();
    while (!pending.isEmpty()) {
      long leftMs = progressAt + Times.CLOSE_CLEANUP_MS - Clock.ms();
      if (leftMs <= 0) break;
      Task.await(Task.all(new ArrayList<>(pending)), leftMs);
    }
    retry.scope.close();
  }

  /** A fixed pool would start all its threads even for one call at a time. */
  private synchronized void enqueue(Runnable call) {
    queue.add(call);
    if (running == THREADS) return;
    running++;
    Task.POOL.execute(() -> {
      for (Runnable next = take(); next != null; next = take()) next.run();
    });
  }

  private synchronized Runnable take() {
    if (queue.isEmpty()) running--;
    return queue.poll();
  }
}
