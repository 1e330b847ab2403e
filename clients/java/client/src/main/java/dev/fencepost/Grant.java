package dev.fencepost;

import java.util.Objects;
import org.jspecify.annotations.NullMarked;

/**
 * The part of a lease that a guard checks. Another process can write under it.
 *
 * @param issuer {@code fencepost:} followed by the cluster's name
 * @param incarnation the cluster's incarnation, which is new at each bootstrap
 */
@NullMarked
public record Grant(String domain, long token, String issuer, String incarnation) {
  /** Rejects null, for which a guard would skip its comparison. */
  public Grant {
    Objects.requireNonNull(domain, "domain");
    Objects.requireNonNull(issuer, "issuer");
    Objects.requireNonNull(incarnation, "incarnation");
  }
}
