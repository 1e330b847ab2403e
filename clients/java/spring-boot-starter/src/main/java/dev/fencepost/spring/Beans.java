package dev.fencepost.spring;

import dev.fencepost.BearerTokenCallback;
import dev.fencepost.FencepostClient;
import dev.fencepost.LeaseListener;
import dev.fencepost.LeaseOptions;
import dev.fencepost.opentelemetry.OpenTelemetryListener;
import dev.fencepost.shedlock.FencepostLockProvider;
import io.opentelemetry.api.OpenTelemetry;
import net.javacrumbs.shedlock.core.LockProvider;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.Environment;
import org.springframework.transaction.PlatformTransactionManager;

/** Each optional library has a class of its own, which Spring loads only if that library is present. */
final class Beans {
  private Beans() {}

  @Configuration(proxyBeanMethods = false)
  static class Client {
    @Bean
    static ShutdownOrder fencepostShutdownOrder(ConfigurableApplicationContext context) {
      return new ShutdownOrder(context);
    }

    /** The bean is never lazy, so that a wrong property stops the start. It opens no connection yet. */
    @Bean(destroyMethod = "")
    @Lazy(false)
    @ConditionalOnMissingBean
    FencepostClient fencepostClient(
        FencepostProperties properties, Environment environment, ObjectProvider<SslBundles> bundles, ShutdownOrder order,
        ObjectProvider<LeaseListener> listener, ObjectProvider<BearerTokenCallback> tokens) {
      FencepostProperties.rejectUnknown(environment);
      return order.closeLast(properties.connect(bundles, listener.getIfAvailable(), tokens.getIfAvailable()));
    }

    @Bean
    @Lazy(false)
    ScheduleRunner fencepostScheduleRunner(ConfigurableApplicationContext context) {
      return new ScheduleRunner(context);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(OpenTelemetry.class)
  static class Telemetry {
    @Bean
    @ConditionalOnSingleCandidate(OpenTelemetry.class)
    @ConditionalOnMissingBean(LeaseListener.class)
    OpenTelemetryListener fencepostListener(OpenTelemetry openTelemetry) {
      return new OpenTelemetryListener(openTelemetry);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.jdbc.core.JdbcTemplate")
  static class Guard {
    @Bean
    @ConditionalOnSingleCandidate(PlatformTransactionManager.class)
    @ConditionalOnMissingBean
    FenceTemplate fenceTemplate(PlatformTransactionManager manager) {
      return new FenceTemplate(manager);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(LockProvider.class)
  static class Locks {
    @Bean
    @Lazy(false)
    @ConditionalOnSingleCandidate(FencepostClient.class)
    @ConditionalOnMissingBean(LockProvider.class)
    FencepostLockProvider fencepostLockProvider(FencepostClient client, FencepostProperties properties) {
      var locks = properties.shedlock();
      var options = new LeaseOptions().withTtl(locks.ttl()).withCoolDown(locks.coolDown())
          .withCrashGrace(locks.crashGrace()).withProgressTimeout(locks.progressTimeout());
      return new FencepostLockProvider(client, options, locks.prefix());
    }
  }
}
