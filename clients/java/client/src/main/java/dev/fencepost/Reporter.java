package dev.fencepost;

import dev.fencepost.internal.Rejections;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Passes the events of one acquire to the client's listener. Only a client with a listener creates one. */
final class Reporter implements Rejections.Hook {
  private final LeaseListener listener;
  private final Cleanup cleanup;
  private final String domain;
  private final long startedAt = System.nanoTime();
  /** A lease may end before the listener has heard of its grant, so the later events wait for this future. */
  private final CompletableFuture<Void> announced = new CompletableFuture<>();
  private CompletableFuture<Void> delivered = announced;
  private volatile long grantedAt;
  private volatile Lease lease;
  /** The error of the work's last run, or null. */
  private Throwable workError;

  Reporter(LeaseListener listener, Cleanup cleanup, String domain) {
    this.listener = listener;
    this.cleanup = cleanup;
    this.domain = domain;
  }

  void acquired(Lease granted) {
    lease = granted;
    grantedAt = System.nanoTime();
    Rejections.register(granted.grant(), this);
    deliver(LeaseEvent.Type.ACQUIRED, "", grantedAt - startedAt, null);
    announced.complete(null);
  }

  void failed(Exception error) {
    boolean cancelled = error instanceof InterruptedException
        || error instanceof LeaseLostException
        || (error instanceof FencepostException known && known.is("CLOSED"));
    String other = cancelled ? "cancelled" : "error";
    String reason = error instanceof NotGrantedException rejection ? rejection.reason() : other;
    deliver(LeaseEvent.Type.NOT_ACQUIRED, reason, System.nanoTime() - startedAt, reason.equals("error") ? error : null);
  }

  synchronized void setWorkError(Throwable error) {
    workError = error;
  }

  /** Delivers on another thread, because the caller may be the renewer or may hold the lock of the lease. */
  synchronized void post(LeaseEvent.Type type, String reason) {
    long at = System.nanoTime();
    var error = type == LeaseEvent.Type.LOST_BEFORE_RELEASE ? null : workError;
    var pending = cleanup.begin();
    delivered = delivered.thenRunAsync(() -> {
      deliver(type, reason, type == LeaseEvent.Type.LOST_BEFORE_RELEASE ? 0 : Math.max(0, at - grantedAt), error);
      cleanup.noteProgress();
      pending.complete(null);
    }, Task.POOL);
  }

  @Override
  public void rejected(String reason) {
    deliver(LeaseEvent.Type.REJECTED, reason, 0, null);
  }

  <T> Callable<T> aroundWork(Callable<T> work) {
    return within(() -> listener.aroundWork(lease), work);
  }

  /** Returns work that runs in a scope of the listener, or without it if the listener fails. */
  static <T> Callable<T> within(Supplier<LeaseListener.Scope> enter, Callable<T> work) {
    return () -> {
      var scope = orNull(enter);
      try {
        return work.call();
      } finally {
        if (scope != null) logFailure(scope::close);
      }
    };
  }

  /** Calls the listener. It also catches errors, such as that of a missing class. */
  static <T> T orNull(Supplier<T> call) {
    try {
      return call.get();
    } catch (Throwable error) {
      Task.warn("The listener failed.", error);
      return null;
    }
  }

  private static void logFailure(Runnable call) {
    orNull(() -> {
      call.run();
      return null;
    });
  }

  private void deliver(LeaseEvent.Type type, String reason, long nanos, Throwable error) {
    var granted = Optional.ofNullable(lease);
    String subject = granted.map(Lease::domain).orElse(domain);
    var event = new LeaseEvent(type, subject, granted, reason, Duration.ofNanos(nanos), Optional.ofNullable(error));
    logFailure(() -> listener.onEvent(event));
  }
}
