package dev.fencepost.jdbc;

import dev.fencepost.GuardException;
import java.util.Map;
import org.jspecify.annotations.NullMarked;

/**
 * The store rejected the token. Stop the work of this lease. The exception is unchecked, because Spring commits a
 * transaction after a checked one.
 */
@NullMarked
public final class FenceRejectedException extends GuardException {
  private static final long serialVersionUID = 1;
  private static final Map<String, String> CODES =
      Map.of("stale", "FT001", "issuer", "FT003", "incarnation", "FT004", "jump", "FT005");

  private final String reason;

  /** Describes a rejection with its {@link #reason}. */
  public FenceRejectedException(String reason, String message) {
    super(CODES.getOrDefault(reason, reason), message, null);
    this.reason = reason;
  }

  /** Returns stale if a newer lease has written. docs/guards explains the others: issuer, incarnation and jump. */
  public String reason() {
    return reason;
  }
}
