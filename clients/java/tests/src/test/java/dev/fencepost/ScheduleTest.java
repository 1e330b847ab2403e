package dev.fencepost;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.fencepost.junit.FencepostCluster;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

/** The rules of schedules that are Java's own, or need a scripted node. The conformance suite covers the others. */
final class ScheduleTest {
  private static final FencepostCluster CLUSTER = FencepostCluster.shared(1);
  private static final Schedule OFTEN = Schedule.every(Duration.ofMillis(100));

  private static Task<Void> start(FencepostClient client, String domain, Schedule schedule, FencepostClient.Job job) {
    return new Task<>(() -> {
      client.schedule(domain, schedule, job);
      return null;
    });
  }

  private static void stop(Task<Void> replica) {
    replica.interrupt();
    assertInstanceOf(InterruptedException.class, assertThrows(ExecutionException.class, replica.result::get).getCause());
  }

  @Test
  void anInterruptLetsTheJobCompleteItsRun() throws Exception {
    var runs = new LinkedBlockingQueue<Run>();
    var mayEnd = new CompletableFuture<Void>();
    var first = start(CLUSTER.client(), "schedule/interrupt", OFTEN, (_, run) -> {
      runs.add(run);
      mayEnd.get();
    });
    runs.take();
    first.interrupt();
    mayEnd.complete(null);
    stop(first);
    runs.clear();
    var second = start(CLUSTER.client(), "schedule/interrupt", OFTEN, (_, run) -> runs.add(run));
    assertEquals(1, runs.take().attempt());
    stop(second);
  }

  @Test
  void aReportedFailureIsNoSuccessEvenIfItIsAnInterrupt() throws Exception {
    var runs = new LinkedBlockingQueue<Run>();
    var replica = start(CLUSTER.client(), "schedule/reported", OFTEN, (lease, run) -> {
      runs.add(run);
      lease.reportFailure(new InterruptedException());
    });
    assertEquals(new Run(runs.take().dueAt(), 2), runs.take());
    stop(replica);
  }

  @Test
  void aGrantWithoutARunIsWithdrawnAndRequestedAgain() throws Exception {
    var hasRun = new CompletableFuture<Boolean>();
    try (var node = new ScriptedNode(); var client = new Support.FakeClock().connect(node.address())) {
      var replica = start(client, "a", Schedule.cron("@daily", ZoneOffset.UTC), (_, _) -> hasRun.complete(true));
      for (int at = 0; at < 2; at++) {
        String withdrawn = node.withdrawals.take();
        assertEquals(node.acquires.get(at).getRequestId(), withdrawn);
      }
      stop(replica);
      assertEquals("UTC", node.acquires.getFirst().getSchedule().getTimeZone());
    }
    assertFalse(hasRun.isDone());
  }
}
