package dev.fencepost;

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.jspecify.annotations.NullMarked;

/** The leases of {@link FencepostClient#acquireAll}. Each has its own token, and can be lost on its own. */
@NullMarked
public final class Several implements AutoCloseable {
  private final List<String> domains;
  private final Map<String, Lease> held = new HashMap<>();

  Several(FencepostClient client, Collection<String> wanted, LeaseOptions options) throws InterruptedException {
    domains = List.copyOf(wanted);
    domains.forEach(options::validate);
    // After a failure, a minimum hold would keep the earlier domains closed although no work ran.
    Checks.require(options.template.getSlots() == 1 && options.template.getMinHoldMs() == 0,
        "slots and minHold need a single domain. Use acquire for that domain.");
    var endOnLoss = new Acquire.Listener() {
      @Override
      public void beforeCall() {
        throwIfLost();
      }
    };
    // The caller cannot report progress before it has the leases.
    var waiting = options.withProgressTimeout(Duration.ZERO);
    long endsAt = Clock.ms() + options.waitMs;
    try {
      // Every client takes the domains in byte order, so no two can wait for each other.
      for (String domain : new TreeSet<>(domains)) {
        long leftMs = Math.min(options.waitMs, Math.max(1, endsAt - Clock.ms()));
        held.put(domain, client.acquire(domain, waiting.withWaitMs(leftMs), endOnLoss));
      }
      throwIfLost();
      held.values().forEach(lease -> lease.requireProgress(options));
    } catch (Throwable error) {
      close();
      throw error;
    }
  }

  /** Returns the leases in the order of the given domains. */
  public List<Lease> leases() {
    return domains.stream().map(held::get).toList();
  }

  /** Releases all leases, like {@link Lease#close}. */
  @Override
  public void close() {
    Task.all(held.values().stream().map(Lease::release).toList()).join();
  }

  private void throwIfLost() {
    for (var lease : held.values()) {
      if (lease.state() == Lease.State.LOST) throw lease.newLoss(/* mayHaveWorked= */ false);
    }
  }
}
