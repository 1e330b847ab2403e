package dev.fencepost.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.fencepost.BearerTokenCallback;
import dev.fencepost.FencepostClient;
import dev.fencepost.LeaseListener;
import dev.fencepost.LeaseOptions;
import dev.fencepost.junit.FencepostCluster;
import dev.fencepost.shedlock.FencepostLockProvider;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.boot.LazyInitializationBeanFactoryPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.io.UrlResource;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;
import org.springframework.transaction.PlatformTransactionManager;

/** Tests the starter's beans. */
final class StarterTest {
  private static final FencepostCluster CLUSTER = FencepostCluster.shared(1);

  private final ApplicationContextRunner app =
      new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(FencepostAutoConfiguration.class));
  private final ApplicationContextRunner lazy =
      app.withInitializer(context -> context.addBeanFactoryPostProcessor(new LazyInitializationBeanFactoryPostProcessor()));
  private final PlatformTransactionManager manager = new DataSourceTransactionManager(new DriverManagerDataSource());

  private ApplicationContextRunner connected() {
    return lazy.withPropertyValues("fencepost.endpoints=" + CLUSTER.endpoints());
  }

  private static LockConfiguration lock(String name) {
    return new LockConfiguration(Instant.now(), name, Duration.ofMinutes(1), Duration.ZERO);
  }

  private static List<String> beans(ConfigurableApplicationContext context) {
    return Stream.of("fencepostClient", "fenceTemplate", "fencepostLockProvider", "fencepostHealthIndicator")
        .filter(context::containsBean)
        .toList();
  }

  private static String healthOf(ConfigurableApplicationContext context) {
    return context.getBean("fencepostHealthIndicator", HealthIndicator.class).health().getStatus().getCode();
  }

  @Test
  void eachBeanBacksOff() {
    var full = app.withBean(PlatformTransactionManager.class, () -> manager);
    full.run(context -> assertEquals(4, beans(context).size()));
    full.withClassLoader(new FilteredClassLoader(
            "net.javacrumbs", "org.springframework.jdbc", "org.springframework.boot.health"))
        .run(context -> assertEquals(List.of("fencepostClient"), beans(context)));
    full.withBean("ownClient", FencepostClient.class, FencepostClient::connect)
        .withBean("ownGuard", FenceTemplate.class, () -> new FenceTemplate(manager))
        .withBean("ownLocks", LockProvider.class, () -> lock -> Optional.empty())
        .withPropertyValues("management.health.fencepost.enabled=false")
        .run(context -> assertEquals(List.of(), beans(context)));
  }

  @Test
  void theClientUsesAListenerBeanOrElseOpenTelemetry() {
    var spans = InMemorySpanExporter.create();
    var traced = connected().withBean(OpenTelemetry.class, () -> OpenTelemetrySdk.builder()
        .setTracerProvider(SdkTracerProvider.builder().addSpanProcessor(SimpleSpanProcessor.create(spans)).build()).build());
    traced.run(context -> {
      context.getBean(FencepostClient.class).acquire("traced").close();
      assertEquals("fencepost.acquire", spans.getFinishedSpanItems().getFirst().getName());
    });
    List<String> events = new CopyOnWriteArrayList<>();
    traced.withBean(LeaseListener.class, () -> event -> events.add(event.type() + " " + event.reason()))
        .run(context -> context.getBean(FencepostClient.class).acquire("heard").abandon("A test."));
    assertEquals(List.of("ACQUIRED ", "LOST abandoned"), events);
    app.withClassLoader(new FilteredClassLoader("io.opentelemetry"))
        .run(context -> assertFalse(context.containsBean("fencepostListener")));
  }

  @ParameterizedTest
  @CsvSource({
    "fencepost.ca-flie=ca.pem, [fencepost.ca-flie] are unknown",
    "fencepost.tls.ca-file=ca.pem, [fencepost.tls.ca-file] are unknown",
    "fencepost.bearer-tokn=secret, [fencepost.bearer-tokn] are unknown",
    "fencepost.ca-file=, fencepost.ca-file is empty",
    "fencepost.client-dir=, clientDir is empty",
    "fencepost.client-dir=., has neither",
    "fencepost.key-file=key.pem, Set both",
    "fencepost.endpoints=node.invalid:7101, TLS is off",
  })
  void aWrongPropertyStopsTheStart(String property, String expected) {
    lazy.withPropertyValues(property).run(context -> {
      String message = NestedExceptionUtils.getMostSpecificCause(context.getStartupFailure()).getMessage();
      assertTrue(message.contains(expected) && !message.contains("secret"), message);
    });
  }

  @Test
  void anUnknownSystemPropertyOnlyWarns() {
    var warnings = new CopyOnWriteArrayList<String>();
    var logger = Logger.getLogger("dev.fencepost");
    logger.setFilter(record -> warnings.add(record.getMessage()));
    try {
      lazy.withSystemProperties("fencepost.release=secret").run(context -> context.getBean(FencepostClient.class));
    } finally {
      logger.setFilter(null);
    }
    assertTrue(warnings.toString().contains("[fencepost.release] are unknown"));
    assertFalse(warnings.toString().contains("secret"));
  }

  /** The client makes no call here, so it never looks the name up. */
  @ParameterizedTest
  @ValueSource(strings = {"fencepost.insecure=true", "fencepost.endpoints=https://node.invalid"})
  void aRemoteEndpointNeedsTlsOrConsent(String property) {
    app.withPropertyValues("fencepost.endpoints=node.invalid", property).run(context -> assertNull(context.getStartupFailure()));
  }

  @Test
  void theClientUsesATokenCallbackBean() {
    var asked = new CompletableFuture<Boolean>();
    BearerTokenCallback callback = () -> {
      asked.complete(true);
      return "fpbt_" + "a".repeat(43);
    };
    connected().withBean(BearerTokenCallback.class, () -> callback)
        .run(context -> context.getBean(FencepostClient.class).acquire("called").close());
    assertTrue(asked.isDone());
  }

  @Test
  void theMetadataNamesEveryProperty() throws Exception {
    var jar = FencepostProperties.class.getProtectionDomain().getCodeSource().getLocation();
    String text = new UrlResource("jar:" + jar + "!/META-INF/spring-configuration-metadata.json")
        .getContentAsString(StandardCharsets.UTF_8);
    var names = Pattern.compile("fencepost\\.(?!enabled)[a-z.-]+").matcher(text).results().map(each -> each.group());
    assertEquals(FencepostProperties.namesOf("fencepost", FencepostProperties.class), names.toList());
  }

  @Test
  void theProviderHasItsPropertiesAndSurvivesAPause() {
    connected().withPropertyValues("fencepost.shedlock.prefix=billing/", "fencepost.shedlock.ttl=1m").run(context -> {
      context.stop();
      context.start();
      var held = context.getBean(LockProvider.class).lock(lock("pay")).orElseThrow();
      var lease = FencepostLockProvider.currentLease("pay");
      held.unlock();
      assertEquals("billing/pay", lease.domain());
      assertEquals(Duration.ofMinutes(1), lease.info().ttl());
    });
  }

  @Test
  void theProviderHasTheTakeoverOptions() {
    connected().withPropertyValues("fencepost.shedlock.crash-grace=1s", "fencepost.shedlock.progress-timeout=50ms").run(context -> {
      var held = context.getBean(LockProvider.class).lock(lock("hung")).orElseThrow();
      var reason = new CompletableFuture<String>();
      FencepostLockProvider.currentLease("hung").onLost(loss -> reason.complete(loss.reason()));
      assertEquals("no_progress", reason.join());
      held.unlock();
    });
    connected().withPropertyValues("fencepost.shedlock.crash-grace=1ms")
        .run(context -> assertTrue(String.valueOf(context.getStartupFailure()).contains("crashGrace")));
  }

  @Test
  void aLeaseOutlastsAnExecutorThatIsOlderThanTheClient() {
    var heldAtTheEnd = new CompletableFuture<Boolean>();
    connected()
        .withBean(ThreadPoolTaskExecutor.class, ThreadPoolTaskExecutor::new, bean -> {
          bean.setLazyInit(false);
          bean.getPropertyValues().add("waitForTasksToCompleteOnShutdown", true).add("awaitTerminationSeconds", 60);
        })
        .run(context -> {
          var executor = context.getBean(ThreadPoolTaskExecutor.class);
          var lease = context.getBean(FencepostClient.class).acquire("task", new LeaseOptions().withTtl(Duration.ofHours(1)));
          executor.submit(() -> {
            while (!executor.getThreadPoolExecutor().isShutdown()) Thread.sleep(10);
            return heldAtTheEnd.complete(lease.isHeld());
          });
          context.close();
          assertTrue(heldAtTheEnd.get());
          assertFalse(lease.isHeld());
        });
  }

  @Test
  void aJobEndsBeforeALazyBeanIsDestroyed() {
    var events = new CopyOnWriteArrayList<String>();
    connected().withBean("pool", DisposableBean.class, () -> () -> events.add("pool closed")).run(context -> {
      var held = context.getBean(LockProvider.class).lock(lock("job")).orElseThrow();
      context.getBean("pool");
      var closer = new Thread(context::close);
      closer.start();
      while (closer.isAlive() && closer.getState() != Thread.State.TIMED_WAITING) Thread.sleep(10);
      events.add("job ended");
      held.unlock();
      closer.join();
    });
    assertEquals(List.of("job ended", "pool closed"), events);
  }

  @Test
  void healthIsDownWhileTheClusterIsPaused() {
    connected().run(context -> {
      while (!healthOf(context).equals("UP")) Thread.sleep(10);
      CLUSTER.pause("n1");
      try {
        assertEquals("DOWN", healthOf(context));
      } finally {
        CLUSTER.resume("n1");
        CLUSTER.leader();
      }
    });
  }

  @Test
  void springBoot3IsRejected() {
    var error = assertThrows(IllegalStateException.class, () -> FencepostAutoConfiguration.requireBoot4("3.5.16"));
    assertEquals("Fencepost's starter needs Spring Boot 4, not 3.5.16. Upgrade Spring Boot.", error.getMessage());
  }
}
