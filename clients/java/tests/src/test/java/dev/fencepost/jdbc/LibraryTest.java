package dev.fencepost.jdbc;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.fencepost.FencedLease;
import dev.fencepost.Grant;
import dev.fencepost.GuardException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The guard rejects a library that is too old for it. */
class LibraryTest {
  private static final Grant GRANT = new Grant("a", 1, "fencepost:test", "first");

  /** Returns an object whose methods have these results. Any other method fails. */
  private static <T> T stub(Class<T> type, Map<String, Object> results) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (_, method, _) -> {
      if (!results.containsKey(method.getName())) throw new AssertionError("The guard has called " + method);
      return results.get(method.getName());
    }));
  }

  @Test
  void anOldPgjdbcGetsNoStatement() {
    var driver = stub(DatabaseMetaData.class, Map.of("getDriverName", "PostgreSQL JDBC Driver", "getDriverVersion", "42.7.3"));
    var connection = stub(Connection.class, Map.of("getMetaData", driver, "getAutoCommit", false, "isReadOnly", false));
    var lease = FencedLease.of(GRANT);
    Executable[] calls = {
      () -> Fence.advance(connection, lease, Duration.ofSeconds(3)),
      () -> Fence.fenced(connection, lease, _ -> "done"),
      () -> Fence.write(connection, lease, SqlStatement.of("select 1")),
    };
    for (var call : calls) {
      String message = assertThrows(GuardException.class, call).getMessage();
      assertEquals("The guard needs pgjdbc 42.7.6 or later, not 42.7.3. Upgrade that library.", message);
    }
  }

  @ParameterizedTest
  @CsvSource({"PGJDBC, 42.7.6", "PGJDBC, 42.10.0", "HIBERNATE, 7.0.0.Final", "HIBERNATE, 10.1.0.CR2", "HIBERNATE, [WORKING]"})
  void aLaterOrUnknownVersionPasses(Library library, String version) {
    assertDoesNotThrow(() -> library.require(version));
  }

  @Test
  void hibernate6IsRejected() {
    assertThrows(GuardException.class, () -> Library.HIBERNATE.require("6.6.59.Final"));
  }
}
