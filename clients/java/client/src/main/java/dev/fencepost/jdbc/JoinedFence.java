package dev.fencepost.jdbc;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.fencepost.FencedLease;
import dev.fencepost.internal.Guards;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** One call of {@code SpringFence.advance}, until the end of the transaction that it has joined. */
final class JoinedFence implements TransactionSynchronization {
  /** The fences of this thread's suspended transactions, as under {@code REQUIRES_NEW}. */
  private static final ThreadLocal<List<JoinedFence>> SUSPENDED = ThreadLocal.withInitial(ArrayList::new);

  private final DataSource source;
  private final List<? extends FencedLease> leases;
  /** It is null for the default. */
  private final Duration limit;
  private final JoinedWork work = new JoinedWork();
  private FencedCall call;
  private JoinedCall joined;
  private Deadline deadline;
  private RuntimeException failure;

  JoinedFence(DataSource source, List<? extends FencedLease> leases, Duration limit) {
    this.source = SpringFence.targetOf(source);
    this.leases = leases;
    this.limit = limit;
  }

  void advance() {
    if (!TransactionSynchronizationManager.isActualTransactionActive()) {
      throw Guards.unsafeUse("A fence needs a transaction. Mark the method with @Transactional, and call it from "
          + "another bean: Spring ignores the annotation on a call within one bean.");
    }
    try {
      var holder = InnermostTransaction.requireHolder(source);
      int timeout = holder.hasTimeout() ? holder.getTimeToLiveInSeconds() : 0;
      call = new FencedCall(leases, limit == null ? defaultLimit(timeout) : limit);
      if (SpringCall.hasFenced(source, call)) return;
      lock(holder.getConnection(), timeout);
    } catch (SQLException error) {
      failure = translate(error);
    } catch (RuntimeException error) {
      failure = error;
    }
    TransactionSynchronizationManager.registerSynchronization(this);
    if (failure != null) throw failure;
  }

  private Duration defaultLimit(int timeoutSeconds) {
    var ttl = FencedCall.shortestTtl(leases);
    return timeoutSeconds > ttl.toSeconds() ? Duration.ofSeconds(timeoutSeconds) : ttl;
  }

  private void lock(Connection connection, int waitSeconds) throws SQLException {
    // The inner call could wait for the locks of the outer one, and would commit even if that one failed.
    if (SUSPENDED.get().stream().anyMatch(outer -> outer.source.equals(source))) throw nesting();
    var earlier = TransactionSynchronizationManager.getSynchronizations().stream()
        .filter(JoinedFence.class::isInstance).map(JoinedFence.class::cast).filter(each -> each.source.equals(source)).toList();
    boolean isRepeated = earlier.stream().anyMatch(each -> each.joined != null && each.call.covers(call));
    if (SpringFence.HAS_JPA && !isRepeated) JoinedSessions.guard(source);
    var locked = new JoinedCall(call, connection);
    locked.lock(waitSeconds);
    if (SUSPENDED.get().stream().anyMatch(outer -> outer.joined.database().equals(locked.database()))) throw nesting();
    if (earlier.isEmpty()) locked.markTransaction();
    joined = locked;
    work.begin(locked.database());
    deadline = new Deadline(System.nanoTime() + MILLISECONDS.toNanos(call.limitMs), () -> Sql.abort(connection));
  }

  private static RuntimeException nesting() {
    return Guards.unsafeUse("An outer transaction on this database is already fenced. Join that one instead of using "
        + "REQUIRES_NEW, or begin this one after its end.");
  }

  private RuntimeException translate(SQLException error) {
    boolean isReadOnly = TransactionSynchronizationManager.isCurrentTransactionReadOnly();
    return SpringFence.translate(isReadOnly ? "The fence may have to be raised, so omit readOnly" : "The fence", error);
  }

  @Override
  public void suspend() {
    if (joined != null) SUSPENDED.get().add(this);
  }

  @Override
  public void resume() {
    SUSPENDED.get().remove(this);
  }

  @Override
  public void beforeCommit(boolean readOnly) {
    if (failure != null) throw failure;
    if (deadline.stop()) throw new FenceLimitException(call.limitMs, null);
    try {
      joined.requireSameTransaction();
    } catch (SQLException error) {
      throw translate(error);
    }
  }

  @Override
  public void beforeCompletion() {
    work.end();
    // The errors of the application's own statements do not pass through this class, so only a log can explain them.
    if (deadline != null && deadline.stop()) {
      Guards.warn("A transaction outlasted the limit of " + call.limitMs + " ms of SpringFence.advance, and was rolled "
          + "back. Pass a longer limit, or declare a longer timeout in @Transactional.", null);
    }
  }

  @Override
  public void afterCompletion(int status) {
    // A call inside a callback of the commit has missed beforeCompletion.
    work.end();
    if (status == STATUS_COMMITTED && joined != null) joined.remember();
  }
}
