package dev.fencepost.spring;

import org.jspecify.annotations.NullMarked;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigureOrder;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Import;
import org.springframework.core.Ordered;

/** Adds the beans that the application lacks. It comes last, because the guard needs the transaction manager. */
@AutoConfiguration
@AutoConfigureOrder(Ordered.LOWEST_PRECEDENCE)
@EnableConfigurationProperties(FencepostProperties.class)
@Import({
  Beans.Client.class, Beans.Telemetry.class, Beans.Guard.class, Beans.Locks.class,
  HealthIndicators.Boot3.class, HealthIndicators.Boot4.class
})
@NullMarked
public final class FencepostAutoConfiguration {
  FencepostAutoConfiguration() {}
}
