import dev.fencepost.FencepostClient;
import dev.fencepost.Lease;
import dev.fencepost.LeaseOptions;
import dev.fencepost.NotGrantedException;
import dev.fencepost.jdbc.Fence;
import dev.fencepost.jdbc.FenceRejectedException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.logging.LogManager;

/** Acquires the lease on DOMAIN and writes STEPS rows to the ledger, one a second. */
final class Worker {
  private static final LeaseOptions OPTIONS =
      new LeaseOptions().withTtl(Duration.ofSeconds(6)).withWait(Duration.ofMinutes(10));

  static void main(String[] args) throws SQLException, InterruptedException {
    if (args.length != 2 || !args[1].matches("\\d{1,9}")) {
      System.err.println("usage: Worker DOMAIN STEPS");
      System.exit(2);
    }
    // This worker reports a loss itself, so the library's warning would repeat it. Keep the log in a real program.
    LogManager.getLogManager().reset();
    System.exit(run(args[0], Integer.parseInt(args[1])));
  }

  /** Returns the exit code. */
  private static int run(String domain, int steps) throws SQLException, InterruptedException {
    System.out.println("waiting for " + domain);
    try (var db = connect(); var client = FencepostClient.connect(); var lease = client.acquire(domain, OPTIONS)) {
      boolean done = work(db, lease, steps);
      System.out.println((lease.isHeld() ? "releasing " : "lost ") + domain);
      return done ? 0 : 3;
    } catch (NotGrantedException | IllegalArgumentException error) {
      System.err.println("not granted: " + error.getMessage());
      return 1;
    }
  }

  /** Returns whether every step was written. */
  private static boolean work(Connection db, Lease lease, int steps) throws SQLException, InterruptedException {
    try {
      Fence.fenced(db, lease, _ -> null); // Read your state here. Earlier holders are locked out from now on.
      for (int step = 1; step <= steps; step++) {
        if (!lease.isHeld()) return false;
        System.out.println("step " + step + " under token " + lease.token());
        Thread.sleep(1_000); // Your work. A pause can follow any check of the lease, so the database decides.
        write(db, lease, step);
      }
      return true;
    } catch (FenceRejectedException error) {
      if (!error.reason().equals("stale")) throw error;
      System.out.println("refused by the database: token " + lease.token() + " is stale");
      return false;
    }
  }

  private static void write(Connection db, Lease lease, int step) throws SQLException {
    Fence.fenced(db, lease, tx -> {
      var row = tx.prepareStatement("insert into ledger (domain, token, worker, step) values (?, ?, 'java', ?)");
      row.setString(1, lease.domain());
      row.setLong(2, lease.token());
      row.setInt(3, step);
      return row.executeUpdate();
    });
  }

  /** Connects with the PG* environment variables, which JDBC does not read by itself. */
  private static Connection connect() throws SQLException {
    var user = env("PGUSER", System.getProperty("user.name"));
    var url = "jdbc:postgresql://%s:%s/%s"
        .formatted(env("PGHOST", "localhost"), env("PGPORT", "5432"), env("PGDATABASE", user));
    return DriverManager.getConnection(url, user, env("PGPASSWORD", ""));
  }

  private static String env(String name, String otherwise) {
    return System.getenv().getOrDefault(name, otherwise);
  }
}
