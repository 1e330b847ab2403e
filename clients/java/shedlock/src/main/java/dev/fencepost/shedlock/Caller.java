package dev.fencepost.shedlock;

import java.lang.StackWalker.Option;
import java.lang.StackWalker.StackFrame;
import java.util.Arrays;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.LockingTaskExecutor;

/** The method that took a lock. Once it has returned, its thread may run unrelated work, as a coroutine's does. */
record Caller(Class<?> type, String method) {
  /** A provider that is a lambda has a hidden class. */
  private static final StackWalker STACK =
      StackWalker.getInstance(Set.of(Option.RETAIN_CLASS_REFERENCE, Option.SHOW_HIDDEN_FRAMES));

  /** Finds the caller of the outermost provider, because an application may wrap ours. */
  static Optional<Caller> ofThisLock() {
    Caller caller = null;
    for (StackFrame frame : STACK.walk(Stream::toList)) {
      Class<?> type = frame.getDeclaringClass();
      boolean onlyForwards = type.isHidden() || type.getClassLoader() == null;
      if (LockProvider.class.isAssignableFrom(type) && frame.getMethodName().equals("lock")) caller = null;
      else if (caller == null && !onlyForwards) caller = new Caller(type, frame.getMethodName());
    }
    // A pool can call a reference to the provider's method directly.
    return Optional.ofNullable(caller);
  }

  /** ShedLock's executor always runs the job until the unlock. A very deep stack trace would omit its frame. */
  boolean stillRunsOn(Thread thread) {
    return LockingTaskExecutor.class.isAssignableFrom(type) || Arrays.stream(thread.getStackTrace())
        .anyMatch(frame -> frame.getClassName().equals(type.getName()) && frame.getMethodName().equals(method));
  }
}
