package dev.fencepost.jdbc;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Collections;
import java.util.Set;
import java.util.WeakHashMap;

/** The connection as the work sees it. It cannot end the transaction, and its statements end with the work. */
final class WorkConnection implements AutoCloseable {
  private final Connection connection;
  private final Set<Statement> statements = Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));
  private volatile boolean ended;
  private volatile String forbidden;

  WorkConnection(Connection connection) {
    this.connection = connection;
  }

  <T, E extends Exception> T run(Fence.Work<T, E> work) throws SQLException, E {
    Class<?>[] types = {Connection.class};
    T value = work.run((Connection) Proxy.newProxyInstance(getClass().getClassLoader(), types, this::invoke));
    // Work that has swallowed the error of its rollback does not expect a commit.
    requireUnbroken();
    return value;
  }

  @SuppressWarnings("ReferenceEquality") // This method implements the proxy's equals.
  private Object invoke(Object proxy, Method method, Object[] args) throws Throwable {
    String name = method.getName();
    if (name.equals("equals")) return proxy == args[0];
    if (name.equals("close")) return null;
    if (ended && method.getDeclaringClass() != Object.class) {
      throw new IllegalStateException("The fenced transaction has ended. Use its connection only inside the work.");
    }
    if (name.equals("commit") || (name.equals("rollback") && args == null)
        || (name.equals("setAutoCommit") && (boolean) args[0])) {
      forbidden = name;
      requireUnbroken();
    }
    try {
      Object result = method.invoke(connection, args);
      if (result instanceof Statement statement) statements.add(statement);
      return result;
    } catch (InvocationTargetException error) {
      throw error.getCause();
    }
  }

  private void requireUnbroken() {
    if (forbidden == null) return;
    throw new IllegalStateException("Fenced work cannot call " + forbidden + ". Return to commit, or throw to roll back.");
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

  @Override
  public void close() throws SQLException {
    ended = true;
    for (var statement : statements.toArray(new Statement[0])) statement.close();
  }
}
