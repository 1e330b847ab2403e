package dev.fencepost;

import dev.fencepost.v1.Domain;
import dev.fencepost.v1.Event;
import java.time.Duration;
import java.time.Instant;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/** Converts messages to the public records, so that the API has no generated class. */
final class Views {
  private Views() {}

  static LeaseInfo lease(dev.fencepost.v1.Lease lease) {
    return new LeaseInfo(lease.getDomain(), lease.getToken(), lease.getHolder(), Map.copyOf(lease.getMetadataMap()),
        Duration.ofMillis(lease.getTtlMs()), Instant.ofEpochMilli(lease.getGrantedAtUnixMs()), lease.getShared());
  }

  static Optional<LeaseInfo> optionalLease(dev.fencepost.v1.Lease lease) {
    return lease.getToken() == 0 ? Optional.empty() : Optional.of(lease(lease));
  }

  static DomainInfo domain(Domain domain) {
    var waiters = domain.getWaitersList().stream().map(waiter -> waiter.getHolder()).toList();
    return new DomainInfo(domain.getName(), optionalLease(domain.getLease()), Duration.ofMillis(domain.getLeftMs()),
        domain.getQueueLength(), waiters, Duration.ofMillis(domain.getCoolDownLeftMs()));
  }

  /** Returns nothing for a change that only a newer node knows. */
  static Optional<Change> change(Event event) {
    var ended = event.getEnded().getLease();
    var queue = event.getQueueChanged();
    return Optional.ofNullable(switch (event.getChangeCase()) {
      case GRANTED -> new Change.Granted(lease(event.getGranted()));
      case ENDED -> new Change.Ended(ended.getDomain(), ended.getToken(), reason(event.getEnded().getReason()));
      case QUEUE_CHANGED -> new Change.QueueChanged(queue.getDomain(), queue.getQueueLength());
      case CHANGE_NOT_SET -> null;
    });
  }

  static String reason(Enum<?> reason) {
    String[] parts = reason.name().split("_REASON_", 2);
    return parts.length == 2 ? parts[1].toLowerCase(Locale.ROOT) : "unspecified";
  }
}
