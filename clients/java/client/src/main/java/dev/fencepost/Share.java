package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Computes how many shards a worker claims. docs/group-protocol.md explains the size and the formula. */
final class Share {
  private final GroupOptions options;
  private final Consumer<Integer> resize;
  private int size;
  private int members = -1;
  private int rank;
  private CompletableFuture<Void> timer;

  /** The held shards and their owners at the join estimate the size that the older members use. */
  Share(GroupOptions options, int held, int owners, Consumer<Integer> resize) {
    this.options = options;
    this.resize = resize;
    size = held == 0 ? Integer.MAX_VALUE : ceilDiv(options.shards * owners, held);
  }

  synchronized void update(Collection<Long> tokens, long own) {
    if (members < 0) size = Math.min(size, tokens.size());
    members = tokens.size();
    rank = tokens.contains(own) ? (int) tokens.stream().filter(token -> token < own).count() : Integer.MAX_VALUE;
    if (options.rebalanceDelayMs == 0) size = members;
    if (size == members && timer != null) {
      timer.cancel(false);
      timer = null;
    } else if (size != members && timer == null) {
      var started = new CompletableFuture<Void>().completeOnTimeout(null, options.rebalanceDelayMs, MILLISECONDS);
      started.thenRunAsync(() -> onTimer(started), Task.POOL);
      timer = started;
    }
    publish();
  }

  private synchronized void onTimer(CompletableFuture<Void> fired) {
    if (fired != timer) return;
    timer = null;
    size = members;
    publish();
  }

  private void publish() {
    resize.accept(rank >= options.shards ? 0 : ceilDiv(options.shards - rank, rank < size ? size : members));
  }

  private static int ceilDiv(int dividend, int divisor) {
    return (dividend + divisor - 1) / divisor;
  }
}
