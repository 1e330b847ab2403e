package dev.fencepost;

import java.io.Serializable;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.NullMarked;

/**
 * The cluster's record of a lease. Nobody verifies the holder and the metadata.
 *
 * @param grantedAt the leader's wall clock time, for display only
 */
@NullMarked
public record LeaseInfo(
    String domain, long token, String holder, Map<String, String> metadata, Duration ttl, Instant grantedAt,
    boolean shared) implements Serializable {}
