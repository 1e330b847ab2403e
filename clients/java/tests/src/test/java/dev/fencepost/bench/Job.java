package dev.fencepost.bench;

import com.zaxxer.hikari.HikariDataSource;
import dev.fencepost.Lease;
import dev.fencepost.jdbc.Fence;
import java.sql.SQLException;

/** The transaction of a job, like scripts/bench/load/job.js. */
final class Job {
  private final HikariDataSource pool = new HikariDataSource();

  Job(String url) {
    pool.setJdbcUrl("jdbc:" + url);
    pool.setMaximumPoolSize(16);
  }

  void run(Lease lease) throws SQLException {
    Fence.fenced(pool, lease, tx -> {
      try (var read = tx.prepareStatement("select total from orders where id = ? for update");
          var update = tx.prepareStatement("update orders set total = ? where id = ?")) {
        read.setString(1, lease.domain());
        var row = read.executeQuery();
        row.next();
        update.setInt(1, row.getInt(1) + 1);
        update.setString(2, lease.domain());
        return update.executeUpdate();
      }
    });
  }
}
