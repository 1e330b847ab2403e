package dev.fencepost;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.NullMarked;

/**
 * The state of one domain.
 *
 * @param remaining the time until the lease expires without a renewal
 * @param waiters the holder names of the first 100 waiters; empty in a {@link Listing}
 */
@NullMarked
public record DomainInfo(
    String name, Optional<LeaseInfo> lease, Duration remaining, int queueLength, List<String> waiters,
    Duration coolDownRemaining) {}
