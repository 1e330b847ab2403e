package dev.fencepost.spring;

import org.jspecify.annotations.NullMarked;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigureOrder;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Import;
import org.springframework.core.Ordered;

/** Adds the beans that the application lacks. It comes last, because the guard needs the transaction manager. */
@AutoConfiguration
@AutoConfigureOrder(Ordered.LOWEST_PRECEDENCE)
@EnableConfigurationProperties(FencepostProperties.class)
@Import({Beans.Client.class, Beans.Telemetry.class, Beans.Guard.class, Beans.Locks.class, HealthConfiguration.class})
@NullMarked
public final class FencepostAutoConfiguration {
  FencepostAutoConfiguration() {
    requireBoot4(SpringBootVersion.getVersion());
  }

  /** Spring Boot 3 has its health API elsewhere, so the application would silently lose the indicator. */
  static void requireBoot4(String version) {
    if (version.startsWith("3.")) {
      throw new IllegalStateException("Fencepost's starter needs Spring Boot 4, not " + version + ". Upgrade Spring Boot.");
    }
  }
}
