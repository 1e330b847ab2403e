package dev.fencepost.jdbc;

import dev.fencepost.internal.Guards;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Collections;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/** The connection as the work sees it. It cannot end the transaction, and its statements end with the work. */
final class WorkConnection implements AutoCloseable {
  /** A library may tidy up with these methods after the work's end. They send no statement. */
  private static final Set<String> CLEANUP = Set.of("close", "isClosed", "getWarnings", "clearWarnings", "setAutoCommit");

  private final Connection connection;
  private final FencedTransaction transaction;
  private final Connection handle = proxy(Connection.class, this::invoke);
  private final Set<Statement> statements = Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));
  /** Each call of the work holds the read lock, so that no other thread's statement can follow the transaction's end. */
  private final ReadWriteLock calls = new ReentrantReadWriteLock();
  private volatile boolean ended;
  private volatile String forbidden;
  /** The thread on which a library ends the transaction for the guard, or null while the work runs. */
  private volatile Thread finisher;

  WorkConnection(Connection connection, FencedTransaction transaction) {
    this.connection = connection;
    this.transaction = transaction;
  }

  /** Returns the connection for the work. */
  Connection handle() {
    return handle;
  }

  /** Ends the work, and commits it. */
  void commit() throws SQLException {
    close();
    // Work that has swallowed the error of its rollback does not expect a commit.
    requireUnbroken();
    transaction.finish(true);
  }

  /** Lets a library on this thread call {@link #commit} through the handle. The guard itself sends any rollback. */
  void letLibraryFinish() {
    finisher = Thread.currentThread();
  }

  private Object invoke(Object proxy, Method method, Object[] args) throws Throwable {
    String name = method.getName();
    if (name.equals("close")) return null;
    boolean endsTransaction = name.equals("commit") || (name.equals("rollback") && args == null)
        || (name.equals("setAutoCommit") && (boolean) args[0]);
    if (Thread.currentThread().equals(finisher)) {
      if (name.equals("commit")) commit();
      if (endsTransaction) return null;
      if (ended && CLEANUP.contains(name)) return name.equals("isClosed") ? true : null;
    } else if (endsTransaction) {
      requireRunning();
      forbidden = name;
      requireUnbroken();
    }
    return forward(proxy, connection, method, args);
  }

  private Object invokeOn(Statement statement, Object proxy, Method method, Object[] args) throws Throwable {
    if (method.getName().equals("getConnection")) return handle;
    return CLEANUP.contains(method.getName()) ? call(statement, method, args) : forward(proxy, statement, method, args);
  }

  @SuppressWarnings("ReferenceEquality") // This method implements the proxies' equals.
  private Object forward(Object proxy, Object target, Method method, Object[] args) throws Throwable {
    if (method.getName().equals("equals")) return proxy == args[0];
    if (method.getDeclaringClass() == Object.class) return call(target, method, args);
    calls.readLock().lock();
    try {
      requireRunning();
      Object result = call(target, method, args);
      // The result of `unwrap` must keep the driver's type.
      if (!(result instanceof Statement statement) || method.getName().equals("unwrap")) return result;
      statements.add(statement);
      return proxy(method.getReturnType(), (self, called, values) -> invokeOn(statement, self, called, values));
    } finally {
      calls.readLock().unlock();
    }
  }

  private static Object call(Object target, Method method, Object[] args) throws Throwable {
    try {
      return method.invoke(target, args);
    } catch (InvocationTargetException error) {
      throw error.getCause();
    }
  }

  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(WorkConnection.class.getClassLoader(), new Class<?>[] {type}, handler));
  }

  private void requireRunning() {
    if (ended) throw Guards.unsafeUse("The fenced transaction has ended. Use its connection only inside the work.");
  }

  private void requireUnbroken() {
    if (forbidden == null) return;
    throw Guards.leftTransaction("Fenced work cannot call " + forbidden + ". Return to commit, or throw to roll back.", null);
  }

  /** Stops a running statement, which the server would finish even without its client, and closes the connection. */
  void cancel() throws SQLException {
    ended = true;
    for (var statement : statements.toArray(new Statement[0])) {
      try {
        statement.cancel();
      } catch (SQLException _) {
        // The statement is closed. Asking first would wait for the driver's lock.
      }
    }
    Sql.abort(connection);
  }

  /** Waits for the calls in flight, which the limit ends at the latest. */
  @Override
  public void close() throws SQLException {
    ended = true;
    calls.writeLock().lock();
    try {
      for (var statement : statements.toArray(new Statement[0])) statement.close();
      statements.clear();
    } finally {
      calls.writeLock().unlock();
    }
  }
}
