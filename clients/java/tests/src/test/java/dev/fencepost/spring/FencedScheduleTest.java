package dev.fencepost.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.fencepost.Lease;
import dev.fencepost.Run;
import dev.fencepost.junit.FencepostCluster;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.boot.LazyInitializationBeanFactoryPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** Tests the methods that have {@link FencedSchedule}. */
final class FencedScheduleTest {
  private static final FencepostCluster CLUSTER = FencepostCluster.shared(1);

  private final ApplicationContextRunner app = new ApplicationContextRunner()
      .withConfiguration(AutoConfigurations.of(FencepostAutoConfiguration.class))
      .withInitializer(context -> context.addBeanFactoryPostProcessor(new LazyInitializationBeanFactoryPostProcessor()))
      .withPropertyValues("fencepost.endpoints=" + CLUSTER.endpoints());

  static final class FailsOnce {
    final List<Run> runs = new CopyOnWriteArrayList<>();

    @FencedSchedule(domain = "${job.domain}", cron = "${job.cron:0 0 29 2 *}", timeZone = "Europe/Berlin")
    void settle(Run run) throws IOException {
      runs.add(run);
      if (runs.size() == 1) throw new IOException("the first attempt fails");
    }
  }

  static final class Slow implements DisposableBean {
    final CompletableFuture<Void> started = new CompletableFuture<>();
    final CompletableFuture<Void> mayEnd = new CompletableFuture<>();
    final List<String> events = new CopyOnWriteArrayList<>();

    @FencedSchedule(domain = "spring/slow", every = "100ms", ttl = "1h")
    void work(Lease lease) throws Exception {
      started.complete(null);
      mayEnd.get();
      events.add("job ended, held: " + lease.isHeld());
    }

    @Override
    public void destroy() {
      events.add("bean destroyed");
    }
  }

  static final class NoTimeZone {
    @FencedSchedule(domain = "a", cron = "@daily")
    void work() {}
  }

  static final class ReturnsEarly {
    @FencedSchedule(domain = "a", every = "1h")
    CompletableFuture<Void> work() {
      return new CompletableFuture<>();
    }
  }

  static final class TwoJobs {
    @FencedSchedule(domain = "a", every = "1h")
    void first() {}

    @FencedSchedule(domain = "a", every = "1h")
    void second() {}
  }

  @Test
  void aLazyBeanRepeatsAFailedRunAlsoAfterAPause() {
    app.withBean(FailsOnce.class).withPropertyValues("job.domain=spring/settle").run(context -> {
      var failure = assertThrows(IllegalStateException.class, () -> CLUSTER.trigger("spring/settle"));
      assertTrue(failure.getMessage().contains("has not succeeded (failed)"), failure.getMessage());
      context.stop();
      context.start();
      var runs = context.getBean(FailsOnce.class).runs;
      while (runs.size() < 2) Thread.sleep(10);
      assertEquals(new Run(runs.getFirst().dueAt(), 2), runs.get(1));
      var nextDueAt = CLUSTER.trigger("spring/settle");
      assertEquals(new Run(nextDueAt, 1), runs.get(2));
    });
  }

  @Test
  void aRunningJobEndsBeforeAnyBeanIsDestroyed() {
    app.withBean(Slow.class).run(context -> {
      var slow = context.getBean(Slow.class);
      slow.started.get();
      var closer = new Thread(context::close);
      closer.start();
      while (closer.isAlive() && closer.getState() != Thread.State.TIMED_WAITING) Thread.sleep(10);
      slow.mayEnd.complete(null);
      closer.join();
      assertEquals("job ended, held: true", slow.events.getFirst());
      assertEquals("bean destroyed", slow.events.getLast());
    });
  }

  @Test
  void aWrongMethodStopsTheStart() {
    assertStartFails(NoTimeZone.class, "set either cron and timeZone, or every");
    assertStartFails(ReturnsEarly.class, "must return void");
    assertStartFails(TwoJobs.class, "Give each job its own domain");
    assertStartFails(FailsOnce.class, "job.domain");
  }

  private void assertStartFails(Class<?> bean, String expected) {
    app.withBean(bean).run(context -> {
      String failure = String.valueOf(context.getStartupFailure());
      assertTrue(failure.contains(expected), failure);
    });
  }
}
