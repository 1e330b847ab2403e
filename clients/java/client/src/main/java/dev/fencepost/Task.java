package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.lang.System.Logger.Level;
import java.util.Collection;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;

/** Work on a thread of its own. All threads of the client are daemons, so that none keeps a program running. */
final class Task<T> {
  /** The pool has no limit, so a user's callback that blocks cannot delay a renewal. */
  static final Executor POOL = Executors.newCachedThreadPool(Task::daemon);

  final CompletableFuture<T> result = new CompletableFuture<>();
  private final Thread thread;

  Task(Callable<T> work) {
    thread = daemon(() -> {
      try {
        result.complete(work.call());
      } catch (Throwable error) {
        result.completeExceptionally(error);
      }
    });
    thread.start();
  }

  void interrupt() {
    thread.interrupt();
  }

  static Thread daemon(Runnable work) {
    // Behind the application's busy virtual threads, a virtual one could renew too late.
    return Thread.ofPlatform().name("fencepost").daemon().unstarted(work);
  }

  /** Waits for the end of a future or for the timeout. An interrupt does not end the wait, and stays set. */
  static void await(CompletableFuture<?> future, long timeoutMs) {
    future.handle((value, error) -> null).completeOnTimeout(null, timeoutMs, MILLISECONDS).join();
  }

  static CompletableFuture<Void> all(Collection<? extends CompletableFuture<?>> futures) {
    return CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new));
  }

  /** Logs on this thread, because the program may exit next. */
  static void warnNow(String message) {
    // The JDK's logging removes its handlers in a shutdown hook of its own.
    if (isShuttingDown()) System.err.println("WARNING: " + message);
    else System.getLogger("dev.fencepost").log(Level.WARNING, message);
  }

  private static boolean isShuttingDown() {
    try {
      Runtime.getRuntime().removeShutdownHook(daemon(() -> {}));
      return false;
    } catch (IllegalStateException _) {
      return true;
    }
  }

  /** Logs on another thread, because a log handler may block. The error may be null. */
  static void warn(String message, Throwable error) {
    POOL.execute(() -> System.getLogger("dev.fencepost").log(Level.WARNING, message, error));
  }
}
