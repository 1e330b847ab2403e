package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Computes how many shards a worker claims. docs/internals/group-protocol.md explains the size and the formula. */
final class TargetShards {
  private final GroupOptions options;
  private final Consumer<Integer> resize;
  private int size;
  private int workers = -1;
  private List<Long> oldestFirst = List.of();
  private int rank;
  private CompletableFuture<Void> timer;

  TargetShards(GroupOptions options, int size, Consumer<Integer> resize) {
    this.options = options;
    this.size = size;
    this.resize = resize;
  }

  /** Estimates the size that the older workers use, from each owner's number of shards and the queued acquires. */
  static int estimateSize(int shards, Collection<Integer> counts, int older, int queued) {
    if (counts.isEmpty()) return Integer.MAX_VALUE;
    int size = Math.ceilDiv(shards * counts.size(), counts.stream().reduce(0, Integer::sum));
    if (queued == 0 || older == 0) return size;
    // The surplus workers of a deploy may own some shards already. Each adds about one target to the queue.
    int surplus = Math.ceilDiv(queued, Math.min(Shards.MAX_OPEN, Math.max(1, shards / older)));
    return Math.min(size, Math.max(older - surplus, Math.ceilDiv(shards, Collections.max(counts) + 1)));
  }

  synchronized void update(Collection<Long> tokens, long own) {
    if (workers < 0) size = Math.min(size, tokens.size());
    workers = tokens.size();
    rank = tokens.contains(own) ? (int) tokens.stream().filter(token -> token < own).count() : Integer.MAX_VALUE;
    if (options.rebalanceDelayMs == 0) size = workers;
    // A deploy with a surge is making progress, so its surplus must not become the size.
    boolean replaced = workers > size && !oldestFirst.stream().limit(size).allMatch(tokens::contains);
    oldestFirst = tokens.stream().sorted().toList();
    if ((size == workers || replaced) && timer != null) {
      timer.cancel(false);
      timer = null;
    }
    if (size != workers && timer == null) {
      var started = new CompletableFuture<Void>().completeOnTimeout(null, options.rebalanceDelayMs, MILLISECONDS);
      started.thenRunAsync(() -> onTimer(started), Task.POOL);
      timer = started;
    }
    publish();
  }

  @SuppressWarnings("ReferenceEquality") // A future has only its identity.
  private synchronized void onTimer(CompletableFuture<Void> fired) {
    if (fired != timer) return;
    timer = null;
    size = workers;
    publish();
  }

  private void publish() {
    resize.accept(rank >= options.shards ? 0 : Math.ceilDiv(options.shards - rank, rank < size ? size : workers));
  }
}
