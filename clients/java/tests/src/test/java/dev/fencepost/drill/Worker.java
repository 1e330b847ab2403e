package dev.fencepost.drill;

import dev.fencepost.FencepostClient;
import dev.fencepost.FencepostException;
import dev.fencepost.Lease;
import dev.fencepost.LeaseOptions;
import dev.fencepost.jdbc.Fence;
import dev.fencepost.jdbc.FenceRejectedException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;

/** Workers of test/cli/drill/mistakes/table.ts. The arguments are the mistake, and "wrong" or "twin". */
final class Worker {
  private Worker() {}

  public static void main(String[] args) throws InterruptedException, SQLException {
    boolean scheduled = args[0].equals("scheduled-job");
    boolean wrong = args[1].equals("wrong");
    var options =
        scheduled ? new LeaseOptions().withMinHold(Duration.ofMillis(500)) : new LeaseOptions().withEndlessWait();
    var client = FencepostClient.connect();
    Connection db = DriverManager.getConnection(System.getenv("JDBC_URL"));
    db.setAutoCommit(false);
    while (true) {
      if (scheduled) Thread.sleep(1000 - System.currentTimeMillis() % 1000);
      try (Lease lease = client.tryAcquire("ledger", options).orElse(null)) {
        if (lease != null) pay(db, lease, !(wrong && scheduled), wrong && !scheduled);
      } catch (FencepostException | FenceRejectedException | SQLException error) {
        db.rollback();
        System.err.println(error.getMessage());
      }
    }
  }

  private static void pay(Connection db, Lease lease, boolean guarded, boolean commitsEarly)
      throws InterruptedException, SQLException {
    try (var sql = db.createStatement()) {
      if (guarded) Fence.advance(db, lease);
      var rows = sql.executeQuery("select balance from ledger where id = 0");
      rows.next();
      int old = rows.getInt(1);
      db.commit();
      Thread.sleep(500);
      if (guarded) Fence.advance(db, lease);
      sql.execute("update ledger set payments = payments + 1 where id = 0");
      if (commitsEarly) db.commit();
      sql.execute("update ledger set balance = " + (old + 10) + " where id = 0");
      db.commit();
    }
  }
}
