package dev.fencepost.spring;

import dev.fencepost.FencepostClient;
import dev.fencepost.FencepostException;
import java.time.Duration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Adds the health indicator, if the application has Spring Boot's health module. */
@Configuration(proxyBeanMethods = false)
@ConditionalOnClass(HealthIndicator.class)
@ConditionalOnExpression("${management.health.fencepost.enabled:${management.health.defaults.enabled:true}}")
final class HealthConfiguration {
  /** This limit outlasts a failover. */
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  @Bean
  @ConditionalOnSingleCandidate(FencepostClient.class)
  @ConditionalOnMissingBean(name = "fencepostHealthIndicator")
  HealthIndicator fencepostHealthIndicator(FencepostClient client) {
    return () -> healthOf(client);
  }

  private static Health healthOf(FencepostClient client) {
    try {
      client.ping(TIMEOUT);
      return Health.up().build();
    } catch (FencepostException error) {
      return Health.down().withDetail("code", error.code()).withDetail("error", error.getMessage()).build();
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      return Health.down().withDetail("error", "The check was interrupted.").build();
    }
  }
}
