package dev.fencepost.spring;

import dev.fencepost.FencepostClient;
import dev.fencepost.FencepostException;
import java.lang.System.Logger.Level;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.util.Assert;

/**
 * Runs the methods that have {@link FencedSchedule}. It has the last phase of the lifecycle, so it starts when all other
 * beans are ready, and stops while a running job can still use all of them.
 */
final class ScheduleRunner implements SmartInitializingSingleton, SmartLifecycle {
  /** An operator may correct a rejection, such as a missing role, while the application runs. */
  private static final Duration PAUSE_AFTER_REJECTION = Duration.ofMinutes(1);

  private final ConfigurableApplicationContext context;
  private final Map<String, ScheduledMethod> methodsByDomain = new LinkedHashMap<>();
  private final List<Thread> threads = new ArrayList<>();

  ScheduleRunner(ConfigurableApplicationContext context) {
    this.context = context;
  }

  /** Searches the beans' types, because a post-processor would never see a lazy bean that nothing else uses. */
  @Override
  public void afterSingletonsInstantiated() {
    var factory = context.getBeanFactory();
    for (String name : factory.getBeanNamesForType(Object.class, /* includeNonSingletons= */ false, /* allowEagerInit= */ false)) {
      Class<?> type = AutoProxyUtils.determineTargetClass(factory, name);
      if (type == null || !AnnotationUtils.isCandidateClass(type, FencedSchedule.class)) continue;
      annotatedMethods(type).forEach((method, annotation) ->
          add(ScheduledMethod.of(factory.getBean(name), method, annotation, context.getEnvironment())));
    }
  }

  private static Map<Method, FencedSchedule> annotatedMethods(Class<?> type) {
    MethodIntrospector.MetadataLookup<FencedSchedule> lookup =
        method -> AnnotatedElementUtils.findMergedAnnotation(method, FencedSchedule.class);
    try {
      return MethodIntrospector.selectMethods(type, lookup);
    } catch (IllegalStateException | LinkageError _) {
      // A library's bean may have methods that name the classes of an optional dependency.
      return Map.of();
    }
  }

  private void add(ScheduledMethod scheduled) {
    var other = methodsByDomain.putIfAbsent(scheduled.domain(), scheduled);
    Assert.state(other == null, () -> other.method() + " and " + scheduled.method() + " both have the domain "
        + scheduled.domain() + ", so each would get only some of its runs. Give each job its own domain.");
  }

  @Override
  public synchronized void start() {
    for (var scheduled : methodsByDomain.values()) {
      var client = context.getBean(FencepostClient.class);
      // The thread is no daemon, so it keeps an application without a web server running.
      var builder = Thread.ofPlatform().name("fencepost-schedule-" + scheduled.domain()).daemon(false);
      threads.add(builder.start(() -> runUntilStopped(client, scheduled)));
    }
  }

  private static void runUntilStopped(FencepostClient client, ScheduledMethod scheduled) {
    try {
      while (isRejected(client, scheduled)) Thread.sleep(PAUSE_AFTER_REJECTION);
    } catch (InterruptedException _) {
      // The context is stopping, and the job has ended.
    }
  }

  /** Does runs until the client is closed, which returns false, or until an error ends the schedule. */
  private static boolean isRejected(FencepostClient client, ScheduledMethod scheduled) throws InterruptedException {
    try {
      client.schedule(scheduled.domain(), scheduled.schedule(), scheduled.options(), scheduled);
      return false;
    } catch (FencepostException | IllegalArgumentException error) {
      if (error instanceof FencepostException failure && failure.code().equals("CLOSED")) return false;
      String message = scheduled.method() + " does not run, because its schedule was rejected. The next try is in a minute.";
      System.getLogger("dev.fencepost").log(Level.ERROR, message, error);
      return true;
    }
  }

  @Override
  public synchronized boolean isRunning() {
    return !threads.isEmpty();
  }

  /** Spring waits for the callback for at most {@code spring.lifecycle.timeout-per-shutdown-phase}. */
  @Override
  public void stop(Runnable callback) {
    var stopping = interruptAll();
    Thread.ofPlatform().name("fencepost-schedule-stop").daemon().start(() -> {
      awaitAll(stopping);
      callback.run();
    });
  }

  @Override
  public void stop() {
    awaitAll(interruptAll());
  }

  /** An interrupt ends the wait for a run, and does not reach a running job. */
  private synchronized List<Thread> interruptAll() {
    var stopping = List.copyOf(threads);
    threads.clear();
    stopping.forEach(Thread::interrupt);
    return stopping;
  }

  private static void awaitAll(List<Thread> stopping) {
    try {
      for (Thread thread : stopping) thread.join();
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }
}
