package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.TrustManager;

/** Validates the settings of a client, and completes them from the environment. No message quotes a bearer token. */
final class Settings {
  private static final String DEFAULT_ENDPOINTS = "127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103";
  private static final Pattern ENDPOINT =
      Pattern.compile("(?:(?:https?|grpcs?)://)?(?!\\d+$)(\\[[0-9a-f:.]+]|[\\w.-]+|(?=:))(?::(\\d{1,5}))?/?");
  private static final Pattern SECURE = Pattern.compile("(https|grpcs)://");
  private static final Pattern LOOPBACK = Pattern.compile("127(\\.(25[0-5]|2[0-4]\\d|1?\\d?\\d)){3}|\\[::1]");
  private static final Pattern TOKEN =
      Pattern.compile("fpbt_[\\w-]{43}|\\be[wy][\\w-]{16,}\\.e[wy][\\w-]{16,}\\.[\\w-]*");

  final List<String> addresses;
  final String holder;
  final long callTimeoutMs;
  /** It is null without a listener. */
  final LeaseListener listener;
  private final boolean tls;
  private final Supplier<TrustManager[]> trust;
  private final Supplier<KeyManager[]> keys;
  private final Path tokenFile;
  /** It is null without a callback. */
  private final CallbackTokens callback;
  private volatile String token;
  private volatile long tokenReadAt = Clock.ms();

  Settings(ClientBuilder given, Map<String, String> environment) {
    var variables = given.endpoints == null && given.clientDir == null ? environment : Map.<String, String>of();
    holder = Objects.requireNonNullElseGet(given.holder, () -> defaultHolder(environment));
    callTimeoutMs = given.callTimeoutMs;
    listener = given.listener;

    var folder = folderOf(given, variables);
    trust = given.trust != null ? given.trust : trustFrom(variables, folder);
    keys = given.keys != null ? given.keys : keysFrom(variables, folder);

    callback = given.bearerTokenCallback == null ? null : new CallbackTokens(given.bearerTokenCallback);
    if (given.bearerToken == null && given.bearerTokenFile == null && callback == null) {
      token = variable(variables, "FENCEPOST_BEARER_TOKEN").orElse(null);
      tokenFile = variable(variables, "FENCEPOST_BEARER_TOKEN_FILE").map(Path::of)
          .or(() -> folder.map(each -> token == null ? each.tokenFile(keys != null) : null))
          .orElse(null);
    } else {
      token = given.bearerToken;
      tokenFile = given.bearerTokenFile;
    }
    Checks.require(token == null || tokenFile == null, "Give either a bearer token or its file, not both.");
    Checks.require(callback == null || (token == null && tokenFile == null),
        "Give only one of a bearer token, its file and its callback.");
    if (tokenFile != null) token = readToken();
    else if (token != null) token = validBearerToken("The bearer token", token);

    String endpoints = Optional.ofNullable(given.endpoints)
        .or(() -> variable(variables, "FENCEPOST_ENDPOINTS"))
        .or(() -> folder.map(ClientFolder::endpoints))
        .orElse(DEFAULT_ENDPOINTS)
        .toLowerCase(Locale.ROOT);
    tls = trust != null || keys != null || SECURE.matcher(endpoints).find();
    addresses = Stream.of(endpoints.split(",")).filter(each -> !each.isBlank()).map(this::address).distinct().toList();
    Checks.range("The number of endpoints", addresses.size(), 1, 100);
    // An unused channel does not connect, but it validates the host name and the TLS files.
    for (String address : addresses) {
      channel(address, /* allAddresses= */ false, /* turn= */ 0, /* pings= */ false).shutdownNow();
    }
  }

  /** Returns the token for an attempt with this timeout, or null if the client has none. */
  String awaitBearerToken(long timeoutMs, Scope scope) throws InterruptedException {
    return callback == null ? token() : callback.await(timeoutMs, scope);
  }

  /** Returns whether the retry of a denied call may have another token. */
  boolean replaceBearerToken(String denied) {
    return callback == null ? !Objects.equals(denied, rereadBearerToken()) : callback.replace(denied);
  }

  /** Returns the fixed token or the last valid one of the file, or null if the client has neither. */
  String token() {
    return Clock.ms() - tokenReadAt >= Times.BEARER_REREAD_MS ? rereadBearerToken() : token;
  }

  private String rereadBearerToken() {
    if (tokenFile != null) {
      tokenReadAt = Clock.ms();
      try {
        token = readToken();
      } catch (IllegalArgumentException _) {
        // The file may be half replaced.
      }
    }
    return token;
  }

  /** With {@code allAddresses}, the channel connects to every IP address of the name, and uses those that respond. */
  ManagedChannel channel(String address, boolean allAddresses, int turn, boolean pings) {
    var credentials = credentials();
    try {
      return Grpc.newChannelBuilder(Resolver.target(address, turn), credentials)
          .defaultLoadBalancingPolicy(allAddresses ? "round_robin" : "pick_first")
          .directExecutor()
          .disableRetry()
          .disableServiceConfigLookUp()
          .proxyDetector(target -> null)
          .keepAliveTime(pings ? Times.KEEPALIVE_MS : Long.MAX_VALUE, MILLISECONDS)
          .build();
    } catch (RuntimeException error) {
      throw new IllegalArgumentException("Cannot create a channel to " + address + ": " + error + ".", error);
    }
  }

  private ChannelCredentials credentials() {
    if (!tls) return InsecureChannelCredentials.create();
    var credentials = TlsChannelCredentials.newBuilder();
    if (trust != null) credentials.trustManager(trust.get());
    if (keys != null) credentials.keyManager(keys.get());
    return credentials.build();
  }

  private String address(String endpoint) {
    var parts = ENDPOINT.matcher(endpoint.strip());
    Checks.require(parts.matches(), "The endpoint \"%s\" must be host:port, a host or a URL without a path.",
        endpoint.replaceAll("[^/]*@", "...@"));
    String host = parts.group(1).isEmpty() ? "127.0.0.1" : parts.group(1);
    String port = Objects.requireNonNullElse(parts.group(2), endpoint.contains("https://") ? "443" : "7101");
    if ((token != null || callback != null) && !tls) {
      // A resolver may map this name to any address.
      if (host.equals("localhost")) host = "127.0.0.1";
      Checks.require(LOOPBACK.matcher(host).matches(),
          "A bearer token is sent only over TLS or loopback. Enable TLS to reach %s.", host);
    }
    return host + ":" + Checks.range("The port of " + host, Integer.parseInt(port), 1, 65_535);
  }

  private String readToken() {
    Checks.require(!TOKEN.matcher(tokenFile.toString()).find(), "The bearer token file must be a path, not a token.");
    try {
      return validBearerToken("The content of " + tokenFile, Files.readString(tokenFile));
    } catch (IOException error) {
      throw new IllegalArgumentException("The bearer token file cannot be read: " + error, error);
    }
  }

  static String withoutBearerTokens(String text) {
    return TOKEN.matcher(text).replaceAll("***");
  }

  static String validBearerToken(String name, String text) {
    Checks.require(TOKEN.matcher(text.strip()).matches(),
        "%s must be a token from `fencepost token create`, or a JSON Web Token.", name);
    return text.strip();
  }

  /** An empty variable counts as unset, because templates and compose files produce them. */
  private static Optional<String> variable(Map<String, String> variables, String name) {
    return Optional.ofNullable(variables.get(name)).filter(value -> !value.isBlank());
  }

  private static Optional<ClientFolder> folderOf(ClientBuilder given, Map<String, String> variables) {
    if (given.clientDir != null) return Optional.of(new ClientFolder("clientDir", given.clientDir));
    return Optional.ofNullable(variables.get(ClientFolder.VARIABLE))
        .map(path -> new ClientFolder(ClientFolder.VARIABLE, Path.of(path)));
  }

  /** An empty path stays and fails validation, because ignoring it could turn TLS off. */
  private static Supplier<TrustManager[]> trustFrom(Map<String, String> variables, Optional<ClientFolder> folder) {
    String caFile = variables.get("FENCEPOST_CA_FILE");
    return caFile == null ? folder.map(ClientFolder::trust).orElse(null) : Tls.pemTrust(Path.of(caFile));
  }

  private static Supplier<KeyManager[]> keysFrom(Map<String, String> variables, Optional<ClientFolder> folder) {
    String certFile = variables.get("FENCEPOST_CERT_FILE");
    String keyFile = variables.get("FENCEPOST_KEY_FILE");
    Checks.require((certFile == null) == (keyFile == null), "Set both FENCEPOST_CERT_FILE and FENCEPOST_KEY_FILE.");
    if (certFile == null) return folder.map(ClientFolder::keys).orElse(null);
    return Tls.pemKeys(Path.of(certFile), Path.of(keyFile));
  }

  /** Java's own host name needs a DNS lookup, which may hang. */
  private static String defaultHolder(Map<String, String> environment) {
    String host;
    try {
      host = Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).getFirst();
    } catch (IOException _) {
      host = environment.getOrDefault("COMPUTERNAME", environment.getOrDefault("HOSTNAME", "java"));
    }
    return host + "/pid-" + ProcessHandle.current().pid();
  }
}
