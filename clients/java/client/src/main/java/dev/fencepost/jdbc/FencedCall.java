package dev.fencepost.jdbc;

import static java.util.stream.Collectors.joining;

import dev.fencepost.FenceMovedBackException;
import dev.fencepost.FencedLease;
import dev.fencepost.Grant;
import dev.fencepost.Lease;
import dev.fencepost.internal.Guards;
import dev.fencepost.internal.Rejections;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** One call of {@code advance}, or of {@code fenced}, which may take several transactions. */
final class FencedCall {
  private static final Duration WITHOUT_TTL = Duration.ofSeconds(3);
  private static final ScopedValue<FencedCall> CURRENT = ScopedValue.newInstance();

  interface SqlSteps<T, E extends Exception> {
    T run() throws SQLException, E;
  }

  final List<Grant> grants;
  private final List<? extends FencedLease> leases;
  final String json;
  final boolean readOnly;
  final int limitMs;
  /** Whether a data source lends the connection for this call alone, so that the guard may close it. */
  boolean ownsConnection;
  /** Whether the work's transaction is over. Spring then still runs the application's callbacks inside the call. */
  boolean hasEnded;
  private int failures;

  /** A null limit stands for the shortest TTL. */
  FencedCall(List<? extends FencedLease> given, Duration limit) {
    leases = Guards.sorted(given);
    grants = leases.stream().map(FencedLease::grant).toList();
    json = leases.stream().map(FencedCall::jsonOf).collect(joining(",", "[", "]"));
    readOnly = leases.stream().allMatch(FencedLease::isShared);
    limitMs = (int) Math.min((limit == null ? shortestTtl(leases) : limit).toMillis(), FenceOptions.MAX_LIMIT.toMillis());
  }

  /** Runs all transactions of this call. */
  <T, X extends Throwable> T run(ScopedValue.CallableOp<T, X> steps) throws X {
    requireOutermost();
    return ScopedValue.where(CURRENT, this).call(steps);
  }

  /** An inner call could wait for the locks or the connection of the outer one, and would commit even if that one failed. */
  static void requireOutermost() {
    if (!CURRENT.isBound() || CURRENT.get().hasEnded) return;
    throw Guards.unsafeUse("Guarded calls cannot be nested. Pass all leases to the outer call.");
  }

  /** Returns whether this call has every lease of the other, and allows no write that the other forbids. */
  boolean covers(FencedCall other) {
    return (readOnly || !other.readOnly) && other.leases.stream().allMatch(wanted -> leases.stream()
        .anyMatch(own -> own.grant().equals(wanted.grant()) && own.isShared() == wanted.isShared()));
  }

  /**
   * Returns a check that throws unless a report accepts the tokens. Call it before reading the fences, because another
   * thread may commit a higher token afterwards.
   */
  Consumer<Map<String, String>> newCheck() {
    var known = grants.stream().map(FencedTransaction.COMMITTED::reached).toList();
    return report -> {
      String status = report.get("status");
      if (status.equals("unsafe")) throw Guards.unsafeUse("The call of advance is unsafe: " + report.get("message"));
      if (!status.equals("ready") && !status.equals("raised")) {
        Rejections.report(grants, status);
        throw new FenceRejectedException(status, report.get("message"));
      }
      String[] fences = report.get("fences").replaceAll("[^\\d,]", "").split(",", -1);
      for (int at = 0; at < known.size(); at++) {
        long reached = known.get(at).applyAsLong(report.get("database"));
        long found = Long.parseLong(fences[at]);
        if (found < reached) throw new FenceMovedBackException(grants.get(at).domain(), reached, found);
      }
    };
  }

  /** Call it only once the raises are committed. Until then, a crash can undo the early raise of this call or of a peer. */
  void remember(String database) {
    for (var grant : grants) FencedTransaction.COMMITTED.remember(database, grant);
  }

  /** Returns whether this process has yet to commit one of the tokens. */
  boolean hasUnknownToken() {
    return grants.stream().anyMatch(grant -> FencedTransaction.COMMITTED.highest(grant) < grant.token());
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
    return grants.size() == 1 && !readOnly && hasUnknownToken();
  }

  /** Returns the JSON for an early raise. */
  String raiseJson() {
    return "[{\"raise\":true," + json.substring("[{".length());
  }

  /** Counts a failed attempt, and returns whether another may follow. */
  boolean backOff() {
    return Guards.backOff(++failures);
  }

  static Duration shortestTtl(List<? extends FencedLease> leases) {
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
