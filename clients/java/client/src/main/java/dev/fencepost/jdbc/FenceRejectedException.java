package dev.fencepost.jdbc;

import java.sql.SQLException;

/**
 * The store rejected the token. Stop the work of this lease. The exception is unchecked, because Spring commits a
 * transaction after a checked one.
 */
public final class FenceRejectedException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final String reason;

  /** Describes a rejection with its {@link #reason}. */
  public FenceRejectedException(String reason, String message) {
    super(message);
    this.reason = reason;
  }

  FenceRejectedException(String reason, SQLException cause) {
    super(cause.getMessage(), cause);
    this.reason = reason;
  }

  /** Returns stale if a newer lease has written. docs/guards explains the others: issuer, incarnation and jump. */
  public String reason() {
    return reason;
  }
}
