package dev.fencepost;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import javax.net.ssl.KeyManager;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedKeyManager;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a client. Without {@link #endpoints} and {@link #clientDir}, the FENCEPOST_ variables fill in the
 * rest. With either they are ignored, because their credentials belong to the cluster that they name.
 *
 * <p>The last call of {@link #caFile}, {@link #trustStore} or {@link #trustManagers} decides whom the client trusts. The
 * last call of {@link #certificate}, {@link #keyStore} or {@link #keyManagers} decides its identity.
 */
@NullMarked
public final class ClientBuilder {
  @Nullable String endpoints;
  @Nullable Path clientDir;
  @Nullable String holder;
  @Nullable Supplier<TrustManager[]> trust;
  @Nullable Supplier<KeyManager[]> keys;
  @Nullable String bearerToken;
  @Nullable Path bearerTokenFile;
  @Nullable BearerTokenCallback bearerTokenCallback;
  long callTimeoutMs = Times.CALL_TIMEOUT_MS;
  @Nullable LeaseListener listener;

  ClientBuilder() {}

  /**
   * Sets 1 to 100 comma-separated addresses as {@code host:port}. The scheme {@code https://} turns TLS on. Default:
   * FENCEPOST_ENDPOINTS, or else the ports 7101 to 7103 of 127.0.0.1.
   */
  public ClientBuilder endpoints(String endpoints) {
    this.endpoints = Objects.requireNonNull(endpoints);
    return this;
  }

  /**
   * Names a client's folder from {@code fencepost deploy}. It supplies the endpoints, the CAs and the credentials that no
   * other setting gives. Default: FENCEPOST_CLIENT_DIR.
   */
  public ClientBuilder clientDir(Path folder) {
    this.clientDir = Objects.requireNonNull(folder);
    return this;
  }

  /** Sets the name that operators see, of 1 to 255 bytes. Default: the host name and the process id. */
  public ClientBuilder holder(String holder) {
    Checks.range("The bytes of the holder", Checks.utf8("The holder", holder).length, 1, 255);
    this.holder = holder;
    return this;
  }

  /** Turns TLS on, and trusts the CAs of a PEM file instead of the JVM's. Each connection reads the file again. */
  public ClientBuilder caFile(Path caFile) {
    trust = Tls.pemTrust(Objects.requireNonNull(caFile));
    return this;
  }

  /** Like {@link #caFile}, for a PKCS #12 or JKS file. The password is null if the store has none. */
  public ClientBuilder trustStore(Path file, char @Nullable [] password) {
    trust = Tls.storedTrust(Objects.requireNonNull(file), password == null ? null : password.clone());
    return this;
  }

  /** Turns TLS on, and lets the first {@link X509TrustManager} verify the nodes. */
  public ClientBuilder trustManagers(TrustManager... managers) {
    var copy = List.of(managers);
    Checks.require(copy.stream().anyMatch(X509TrustManager.class::isInstance), "trustManagers needs an X509TrustManager.");
    trust = () -> copy.toArray(TrustManager[]::new);
    return this;
  }

  /**
   * Turns mutual TLS on. The files are PEM, and the key is PKCS #8, SEC 1 or PKCS #1 without a passphrase. Each
   * connection reads the files again.
   */
  public ClientBuilder certificate(Path certFile, Path keyFile) {
    keys = Tls.pemKeys(Objects.requireNonNull(certFile), Objects.requireNonNull(keyFile));
    return this;
  }

  /** Like {@link #certificate}, for a PKCS #12 or JKS file. The password opens both the store and its key. */
  public ClientBuilder keyStore(Path file, char[] password) {
    keys = Tls.storedKeys(Objects.requireNonNull(file), password.clone());
    return this;
  }

  /** Turns mutual TLS on, and lets the first {@link X509ExtendedKeyManager} choose the client's certificate. */
  public ClientBuilder keyManagers(KeyManager... managers) {
    // An SSLEngine silently sends no certificate for a plain X509KeyManager.
    var usable = List.of(managers).stream().filter(X509ExtendedKeyManager.class::isInstance).toList();
    Checks.require(!usable.isEmpty(), "keyManagers needs an X509ExtendedKeyManager, as from a KeyManagerFactory.");
    keys = () -> usable.toArray(KeyManager[]::new);
    return this;
  }

  /** Sets a token from {@code fencepost token create}. It is sent only over TLS or loopback. */
  public ClientBuilder bearerToken(String token) {
    this.bearerToken = Objects.requireNonNull(token);
    return this;
  }

  /** Reads the bearer token from a file. A replacement takes effect within a second. */
  public ClientBuilder bearerTokenFile(Path file) {
    this.bearerTokenFile = Objects.requireNonNull(file);
    return this;
  }

  /** Gets short-lived bearer tokens from a callback. */
  public ClientBuilder bearerTokenCallback(BearerTokenCallback callback) {
    this.bearerTokenCallback = Objects.requireNonNull(callback);
    return this;
  }

  /** Sets the time limit of one call including its retries, from 100 ms to an hour. Default: 30 s. */
  public ClientBuilder callTimeout(Duration timeout) {
    this.callTimeoutMs = Checks.millis("callTimeout", timeout, Times.MIN_CALL_TIMEOUT_MS, Times.MAX_CALL_MS);
    return this;
  }

  /** Sets the listener for waits, grants, losses and releases, and for the rejections of the leases at a fence. */
  public ClientBuilder listener(LeaseListener listener) {
    this.listener = Objects.requireNonNull(listener);
    return this;
  }

  /**
   * Creates the client. Its first call opens the connections.
   *
   * @throws IllegalArgumentException if a setting, a variable or a file is invalid
   */
  public FencepostClient connect() {
    return new FencepostClient(new Settings(this, System.getenv()), Clock::now);
  }
}
