package dev.fencepost.jdbc;

import static java.util.stream.Collectors.joining;

import dev.fencepost.FencedLease;
import dev.fencepost.Grant;
import dev.fencepost.Lease;
import dev.fencepost.internal.Guards;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;

/** One call of {@code fenced}, which may take several transactions. */
final class FencedCall {
  private static final Duration WITHOUT_TTL = Duration.ofSeconds(3);
  private static final ScopedValue<FencedCall> CURRENT = ScopedValue.newInstance();

  interface SqlSteps<T, E extends Exception> {
    T run() throws SQLException, E;
  }

  final List<Grant> grants;
  final String json;
  final boolean readOnly;
  final int limitMs;
  /** Whether a data source lends the connection for this call alone, so that the guard may close it. */
  boolean ownsConnection;
  private int failures;

  /** A null limit stands for the shortest TTL. */
  FencedCall(List<? extends FencedLease> given, Duration limit) {
    var leases = Guards.sorted(given);
    grants = leases.stream().map(FencedLease::grant).toList();
    json = leases.stream().map(FencedCall::jsonOf).collect(joining(",", "[", "]"));
    readOnly = leases.stream().allMatch(FencedLease::isShared);
    limitMs = (int) Math.min((limit == null ? shortestTtl(leases) : limit).toMillis(), FenceOptions.MAX_LIMIT.toMillis());
  }

  /** Runs all transactions of this call. */
  <T, X extends Throwable> T run(ScopedValue.CallableOp<T, X> steps) throws X {
    // The inner call could wait for the locks of the outer one, or for its connection.
    if (CURRENT.isBound()) {
      throw new IllegalStateException("Calls of fenced cannot be nested. Pass all leases to the outer call.");
    }
    return ScopedValue.where(CURRENT, this).call(steps);
  }

  /** Works like {@link #run}, for steps that throw two kinds of checked exception. */
  @SuppressWarnings("unchecked") // The steps can throw no other checked exception than E.
  <T, E extends Exception> T runSql(SqlSteps<T, E> steps) throws SQLException, E {
    try {
      return run(steps::run);
    } catch (SQLException | RuntimeException error) {
      throw error;
    } catch (Exception error) {
      throw (E) error;
    }
  }

  /** Returns whether the call has one exclusive lease, whose token this process has not committed. */
  boolean hasNewToken() {
    if (grants.size() != 1 || readOnly) return false;
    var grant = grants.getFirst();
    return FencedTransaction.COMMITTED.highest(grant) < grant.token();
  }

  /** Returns the JSON for a transaction that only raises the fence. */
  String raiseJson() {
    return "[{\"raise\":true," + json.substring("[{".length());
  }

  /** Counts a failed attempt, and returns whether another may follow. */
  boolean backOff() {
    return Guards.backOff(++failures);
  }

  private static Duration shortestTtl(List<? extends FencedLease> leases) {
    return leases.stream().filter(Lease.class::isInstance).map(lease -> ((Lease) lease).info().ttl())
        .min(Comparator.naturalOrder()).orElse(WITHOUT_TTL);
  }

  private static String jsonOf(FencedLease lease) {
    var grant = lease.grant();
    return "{\"domain\":%s,\"token\":\"%s\",\"issuer\":%s,\"incarnation\":%s,\"shared\":%s}".formatted(
        Json.quote(grant.domain()), grant.token(), Json.quote(grant.issuer()), Json.quote(grant.incarnation()),
        lease.isShared());
  }
}
