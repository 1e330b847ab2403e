package dev.fencepost.spring;

import dev.fencepost.BearerTokenCallback;
import dev.fencepost.FencepostClient;
import dev.fencepost.LeaseListener;
import dev.fencepost.internal.Guards;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.context.properties.bind.UnboundConfigurationPropertiesException;
import org.springframework.boot.context.properties.bind.handler.NoUnboundElementsBindHandler;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.core.env.Environment;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.util.Assert;
import org.springframework.util.StringUtils;

/**
 * The properties that spring-configuration-metadata.json describes. Paths are strings, because Spring would convert an
 * empty one to null, which could turn TLS off.
 */
@ConfigurationProperties("fencepost")
record FencepostProperties(
    List<String> endpoints,
    String clientDir,
    String holder,
    String caFile,
    String certFile,
    String keyFile,
    String sslBundle,
    boolean insecure,
    String bearerToken,
    String bearerTokenFile,
    Duration callTimeout,
    @DefaultValue ShedLock shedlock) {

  FencepostProperties {
    if (endpoints == null) {
      endpoints = clientDir == null ? List.of("127.0.0.1:7101", "127.0.0.1:7102", "127.0.0.1:7103") : List.of();
    }
  }

  record ShedLock(
      @DefaultValue("shedlock/") String prefix,
      @DefaultValue("15s") Duration ttl,
      @DefaultValue("0s") Duration coolDown,
      @DefaultValue("0s") Duration crashGrace,
      @DefaultValue("0s") Duration progressTimeout) {}

  private static final Pattern SECURE = Pattern.compile("(?i)(https|grpcs)://");
  private static final Pattern LOOPBACK =
      Pattern.compile("(?i)\\s*(\\w+://)?(localhost|127(\\.\\d{1,3}){3}|\\[::1])?(:\\d+)?/?\\s*");

  /**
   * Rejects unknown properties. Spring's own check would log their values, which may be secrets. Variables are exempt,
   * because the command and Kubernetes have others with this prefix. A system property only causes a warning, because
   * Maven passes its own flags to the tests.
   */
  static void rejectUnknown(Environment environment) {
    Predicate<Object> isSystemProperties = source -> source instanceof PropertySource<?> named
        && named.getName().equals(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME);
    var problem = describeUnknown(environment, isSystemProperties.or(SystemEnvironmentPropertySource.class::isInstance).negate());
    if (problem.isPresent()) throw new IllegalArgumentException(problem.get());
    describeUnknown(environment, isSystemProperties).ifPresent(text -> Guards.warn(text, null));
  }

  private static Optional<String> describeUnknown(Environment environment, Predicate<Object> sources) {
    var strict = new NoUnboundElementsBindHandler(BindHandler.DEFAULT, source -> sources.test(source.getUnderlyingSource()));
    try {
      Binder.get(environment).bind("fencepost", Bindable.of(FencepostProperties.class), strict);
      return Optional.empty();
    } catch (BindException error) {
      if (!(error.getCause() instanceof UnboundConfigurationPropertiesException unbound)) throw error;
      var unknown = unbound.getUnboundProperties().stream().map(each -> each.getName().toString()).toList();
      return Optional.of(
          "The properties " + unknown + " are unknown. Use one of " + namesOf("fencepost", FencepostProperties.class) + ".");
    }
  }

  static List<String> namesOf(String prefix, Class<?> type) {
    if (!type.isRecord()) return List.of(prefix);
    return Stream.of(type.getRecordComponents())
        .flatMap(each -> namesOf(prefix + "." + DataObjectPropertyName.toDashedForm(each.getName()), each.getType()).stream())
        .toList();
  }

  FencepostClient connect(ObjectProvider<SslBundles> bundles, LeaseListener listener, BearerTokenCallback tokens) {
    var builder = FencepostClient.builder();
    if (clientDir != null) builder.clientDir(Path.of(clientDir));
    if (clientDir == null || !endpoints.isEmpty()) builder.endpoints(String.join(",", endpoints));
    if (StringUtils.hasText(holder)) builder.holder(holder);
    if (StringUtils.hasText(bearerToken)) builder.bearerToken(bearerToken);
    if (StringUtils.hasText(bearerTokenFile)) builder.bearerTokenFile(Path.of(bearerTokenFile));
    if (tokens != null) builder.bearerTokenCallback(tokens);
    if (callTimeout != null) builder.callTimeout(callTimeout);
    if (listener != null) builder.listener(listener);

    Assert.isTrue((certFile == null) == (keyFile == null), "Set both fencepost.cert-file and fencepost.key-file.");
    if (caFile != null) builder.caFile(tlsFile("ca-file", caFile));
    if (certFile != null) builder.certificate(tlsFile("cert-file", certFile), tlsFile("key-file", keyFile));
    boolean hasFiles = caFile != null || certFile != null;
    if (sslBundle != null) {
      Assert.isTrue(!hasFiles, "Set either fencepost.ssl-bundle, or fencepost.ca-file and fencepost.cert-file.");
      var managers = bundles.getObject().getBundle(sslBundle).getManagers();
      builder.keyManagers(managers.getKeyManagers()).trustManagers(managers.getTrustManagers());
    } else if (!hasFiles && clientDir == null && endpoints.stream().noneMatch(SECURE.asPredicate())) {
      // No check of names can notice a misspelt variable or prefix, so plaintext needs consent.
      Assert.isTrue(insecure || endpoints.stream().allMatch(LOOPBACK.asMatchPredicate()),
          "TLS is off, but fencepost.endpoints has an address beyond loopback. Set fencepost.ca-file or "
              + "fencepost.ssl-bundle, and check their spelling. For a cluster without TLS, set fencepost.insecure=true.");
    }
    return builder.connect();
  }

  private static Path tlsFile(String name, String path) {
    Assert.hasText(path, "fencepost." + name + " is empty. Set it to the path of a PEM file, or remove it.");
    return Path.of(path);
  }

  /** Omits the bearer token. */
  @Override
  public String toString() {
    return "FencepostProperties" + endpoints;
  }
}
