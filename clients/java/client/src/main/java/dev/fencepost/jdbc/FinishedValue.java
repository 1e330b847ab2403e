package dev.fencepost.jdbc;

import dev.fencepost.internal.Guards;
import java.sql.ResultSet;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.stream.BaseStream;
import java.util.stream.Stream;

/** Rejects a value which shows that the work has not finished, or has failed without throwing. */
final class FinishedValue {
  private static final List<Class<?>> LAZY_TYPES = Stream.concat(
      Stream.<Class<?>>of(BaseStream.class, Iterator.class, Flow.Publisher.class, ResultSet.class),
      Stream.of("org.reactivestreams.Publisher", "kotlin.sequences.Sequence", "kotlinx.coroutines.flow.Flow",
          "kotlinx.coroutines.Job").map(FinishedValue::find).flatMap(Optional::stream)).toList();

  private FinishedValue() {}

  static <T> T require(T value) {
    if (isFinished(value)) return value;
    throw Guards.unsafeUse("The work returned a " + value.getClass().getName() + " that is lazy, pending or failed, so it "
        + "was rolled back. Collect or await the results inside the work, and return those.");
  }

  private static boolean isFinished(Object value) {
    return switch (value) {
      case null -> true;
      case CompletionStage<?> stage -> stage.toCompletableFuture().state() == Future.State.SUCCESS;
      case Future<?> future -> future.state() == Future.State.SUCCESS;
      default -> LAZY_TYPES.stream().noneMatch(type -> type.isInstance(value));
    };
  }

  private static Optional<Class<?>> find(String name) {
    try {
      return Optional.of(Class.forName(name, false, FinishedValue.class.getClassLoader()));
    } catch (ClassNotFoundException _) {
      return Optional.empty();
    }
  }
}
