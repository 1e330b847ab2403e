package dev.fencepost.jdbc;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import dev.fencepost.FenceMovedBackException;
import dev.fencepost.Grant;
import dev.fencepost.Lease;
import dev.fencepost.internal.Guards;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;
import org.hibernate.Version;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** One call of {@code SpringFence.advance}, until the end of the transaction that it has joined. */
final class JoinedFence implements TransactionSynchronization {
  /** The fences of this thread's suspended transactions, as under {@code REQUIRES_NEW}. */
  private static final ThreadLocal<List<JoinedFence>> SUSPENDED = ThreadLocal.withInitial(ArrayList::new);
  /** Only the database knows whether the lock of a suspended transaction is shared, so a short wait tests it. */
  private static final int NESTED_WAIT_SECONDS = 1;
  /** The URLs of the databases where each lease has committed. A test may reuse a bare grant on a new database. */
  private static final Map<Lease, Set<String>> COMMITTED = Collections.synchronizedMap(new WeakHashMap<>());

  private final DataSource source;
  private final Grant grant;
  /** It is null for a bare grant, whose limit is explicit. */
  private final Lease lease;
  private Duration limit;
  private String url;
  private Fence.Advanced advanced;
  private long startedNanos;
  private RuntimeException failure;
  private boolean managed;

  JoinedFence(DataSource source, Grant grant, Lease lease, Duration limit) {
    this.source = SpringFence.targetOf(source);
    this.grant = grant;
    this.lease = lease;
    this.limit = limit;
  }

  void advance() {
    if (!TransactionSynchronizationManager.isActualTransactionActive()) {
      throw new IllegalStateException("A fence needs a transaction. Mark the method with @Transactional, and call it "
          + "from another bean: Spring ignores the annotation on a call within one bean.");
    }
    try {
      if (SpringFence.HAS_HIBERNATE) Library.HIBERNATE.require(Version.getVersionString());
      var holder = requireHolder();
      int timeout = holder.hasTimeout() ? holder.getTimeToLiveInSeconds() : 0;
      // A shorter timeout needs no help, and a third of it would end statements that Spring allows.
      if (lease != null && timeout > limit.toSeconds()) {
        limit = Duration.ofSeconds(Math.min(timeout, FenceOptions.MAX_LIMIT.toSeconds()));
      }
      onConnection(connection -> lock(connection, isNested() ? NESTED_WAIT_SECONDS : timeout));
    } catch (RuntimeException error) {
      failure = error;
      throw error;
    } finally {
      TransactionSynchronizationManager.registerSynchronization(this);
    }
  }

  /** Any other source gives a second connection. With autocommit off, its fence would pass but never be committed. */
  private ConnectionHolder requireHolder() {
    if (TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder holder) return holder;
    throw new IllegalStateException("The current transaction has no connection of this data source. Pass the data "
        + "source of its transaction manager. With JTA, call Fence.advance on the enlisted connection.");
  }

  private Void lock(Connection connection, int waitSeconds) throws SQLException {
    url = String.valueOf(connection.getMetaData().getURL());
    boolean committed = COMMITTED.getOrDefault(lease, Set.of()).contains(url);
    startedNanos = System.nanoTime();
    advanced = Fence.advance(connection, grant, limit, waitSeconds);
    if (committed && advanced.found() < grant.token()) {
      throw new FenceMovedBackException(grant.domain(), grant.token(), advanced.found());
    }
    if (SpringFence.HAS_HIBERNATE
        && TransactionSynchronizationManager.getSynchronizations().stream().noneMatch(this::hasSameFence)) {
      try {
        LoadedEntities.repair(source, connection, grant);
      } catch (LinkageError unsupported) {
        Guards.warnOnce("SpringFence cannot refresh the entities of this Hibernate version, so load them after "
            + "the fence: " + unsupported);
      }
    }
    return null;
  }

  private void onConnection(Fence.Work<?, RuntimeException> step) {
    var connection = DataSourceUtils.getConnection(source);
    try {
      step.run(connection);
    } catch (SQLException error) {
      throw SpringFence.translate("The fence of " + grant.domain() + hint(), error);
    } finally {
      DataSourceUtils.releaseConnection(connection, source);
    }
  }

  private String hint() {
    if (isOverdue()) {
      return " has a limit of " + limit.toMillis() + " ms, which may have ended its transaction. One statement or idle "
          + "period gets " + advanced.workMs() + " ms. To raise the limit, "
          + (lease == null ? "pass a longer one" : "declare a longer timeout in @Transactional");
    }
    if (TransactionSynchronizationManager.isCurrentTransactionReadOnly()) {
      return " may have to be raised, so omit readOnly from its transaction";
    }
    return isNested() ? " is locked by the outer transaction, so join that one instead of using REQUIRES_NEW" : "";
  }

  private boolean isOverdue() {
    return advanced != null && NANOSECONDS.toMillis(System.nanoTime() - startedNanos) >= advanced.workMs();
  }

  private boolean isNested() {
    return SUSPENDED.get().stream().anyMatch(this::hasSameFence);
  }

  private boolean hasSameFence(TransactionSynchronization each) {
    return each instanceof JoinedFence other && other.source.equals(source) && other.grant.domain().equals(grant.domain());
  }

  @Override
  public void suspend() {
    SUSPENDED.get().add(this);
  }

  @Override
  public void resume() {
    SUSPENDED.get().remove(this);
  }

  @Override
  public void beforeCommit(boolean readOnly) {
    if (failure != null) throw failure;
    // The rollback of a savepoint unlocks the fence, and so does a swallowed deadlock on MySQL.
    onConnection(connection -> Fence.advance(connection, grant, limit, 0));
  }

  @Override
  public void beforeCompletion() {
    // By now Spring has released every connection but that of the transaction manager.
    managed = TransactionSynchronizationManager.hasResource(source);
  }

  @Override
  public void afterCompletion(int status) {
    if (status != STATUS_COMMITTED) {
      // The errors of the application's own statements do not pass through this class.
      if (isOverdue()) Guards.warn("The fence of " + grant.domain() + hint() + ".", null);
    } else if (!managed) {
      // JTA or the application may commit that connection, so a rejection could break a correct program.
      Guards.warnOnce("SpringFence.advance got a data source that is not the transaction manager's. Unless JTA "
          + "enlists it, the transaction was not fenced. Pass the manager's data source, or use SpringFence.fenced.");
    } else if (lease != null) {
      COMMITTED.computeIfAbsent(lease, key -> ConcurrentHashMap.newKeySet()).add(url);
    }
  }
}
