package dev.fencepost.spring;

import dev.fencepost.FencepostClient;
import dev.fencepost.FencepostException;
import java.time.Duration;
import java.util.Map;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** The health indicator. Spring Boot 3 and 4 have the same API in different packages. */
final class HealthIndicators {
  private static final String ENABLED = "${management.health.fencepost.enabled:${management.health.defaults.enabled:true}}";
  /** This limit outlasts a failover. */
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private HealthIndicators() {}

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.actuate.health.HealthIndicator")
  @ConditionalOnExpression(ENABLED)
  static class Boot3 {
    @Bean
    @ConditionalOnSingleCandidate(FencepostClient.class)
    @ConditionalOnMissingBean(name = "fencepostHealthIndicator")
    org.springframework.boot.actuate.health.HealthIndicator fencepostHealthIndicator(FencepostClient client) {
      return () -> {
        var problem = problemOf(client);
        return org.springframework.boot.actuate.health.Health.status(problem.isEmpty() ? "UP" : "DOWN")
            .withDetails(problem)
            .build();
      };
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.health.contributor.HealthIndicator")
  @ConditionalOnExpression(ENABLED)
  static class Boot4 {
    @Bean
    @ConditionalOnSingleCandidate(FencepostClient.class)
    @ConditionalOnMissingBean(name = "fencepostHealthIndicator")
    org.springframework.boot.health.contributor.HealthIndicator fencepostHealthIndicator(FencepostClient client) {
      return () -> {
        var problem = problemOf(client);
        return org.springframework.boot.health.contributor.Health.status(problem.isEmpty() ? "UP" : "DOWN")
            .withDetails(problem)
            .build();
      };
    }
  }

  private static Map<String, String> problemOf(FencepostClient client) {
    try {
      client.ping(TIMEOUT);
      return Map.of();
    } catch (FencepostException error) {
      return Map.of("code", error.code(), "error", error.getMessage());
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      return Map.of("error", "The check was interrupted.");
    }
  }
}
