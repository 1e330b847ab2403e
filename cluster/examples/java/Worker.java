import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.List;

/** Acquires the lease on DOMAIN and writes STEPS rows to the ledger, one a second. */
final class Worker {
  private static final List<String> ENDPOINTS =
      List.of(env("FENCEPOST_ENDPOINTS", "127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103").split(","));
  private static final int TTL_MS = 6_000;
  private static final int WAIT_MS = 600_000;
  private static final String STALE = "FT001";

  public static void main(String[] args) throws SQLException, InterruptedException {
    if (args.length != 2 || !args[1].matches("\\d{1,9}")) {
      System.err.println("usage: Worker DOMAIN STEPS");
      System.exit(2);
    }
    System.exit(run(args[0], Integer.parseInt(args[1])));
  }

  /** Returns the exit code. */
  private static int run(String domain, int steps) throws SQLException, InterruptedException {
    System.out.println("waiting for " + domain);
    try (var db = connect(); var lease = Lease.acquire(ENDPOINTS, domain, TTL_MS, WAIT_MS)) {
      boolean done = work(db, lease, steps);
      System.out.println((lease.isHeld() ? "releasing " : "lost ") + domain);
      return done ? 0 : 3;
    } catch (Lease.NotGrantedException error) {
      System.err.println("not granted: " + error.getMessage());
      return 1;
    }
  }

  /** Returns whether every step was written. */
  private static boolean work(Connection db, Lease lease, int steps) throws SQLException, InterruptedException {
    try {
      beginGuarded(db, lease); // Raise the fence before any read, to lock out earlier holders.
      db.commit();
      for (int step = 1; step <= steps; step++) {
        if (!lease.isHeld()) return false;
        System.out.println("step " + step + " under token " + lease.token);
        Thread.sleep(1_000); // Your work. A pause can follow any check of the lease, so the database decides.
        beginGuarded(db, lease);
        execute(db, "insert into ledger (domain, token, worker, step) values (?, ?, 'java', ?)",
            lease.domain, lease.token, step);
        db.commit();
      }
      return true;
    } catch (SQLException error) {
      if (!STALE.equals(error.getSQLState())) throw error;
      db.rollback();
      System.out.println("refused by the database: token " + lease.token + " is stale");
      return false;
    }
  }

  /** Call this first in every transaction. It fails with STALE if the database has seen a higher token (rule 5). */
  private static void beginGuarded(Connection db, Lease lease) throws SQLException {
    // Use one statement, so that a paused worker never holds the fence's lock without a time limit.
    execute(db, "select fencing.advance(?, ?, ?, ?), fencing.limit_transaction(?)",
        lease.domain, lease.token, lease.issuer, lease.incarnation, TTL_MS);
  }

  private static void execute(Connection db, String sql, Object... values) throws SQLException {
    try (var statement = db.prepareStatement(sql)) {
      for (int at = 0; at < values.length; at++) statement.setObject(at + 1, values[at]);
      statement.execute();
    }
  }

  /** Connects with the PG* environment variables, which JDBC does not read by itself. */
  private static Connection connect() throws SQLException {
    var user = env("PGUSER", System.getProperty("user.name"));
    var url = "jdbc:postgresql://%s:%s/%s"
        .formatted(env("PGHOST", "localhost"), env("PGPORT", "5432"), env("PGDATABASE", user));
    var db = DriverManager.getConnection(url, user, env("PGPASSWORD", ""));
    db.setAutoCommit(false); // The fence is locked until the commit, so check and write must share a transaction.
    return db;
  }

  private static String env(String name, String otherwise) {
    return System.getenv().getOrDefault(name, otherwise);
  }
}
