package dev.fencepost;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;

/**
 * The settings of a client. Without {@link #endpoints}, the FENCEPOST_ variables fill in the rest. With it they are
 * ignored, because their credentials belong to the cluster that they name.
 */
public final class ClientBuilder {
  String endpoints;
  String holder;
  Path caFile;
  Path certFile;
  Path keyFile;
  String bearerToken;
  Path bearerTokenFile;
  long callTimeoutMs = 30_000;

  ClientBuilder() {}

  /**
   * Sets 1 to 100 comma-separated addresses as {@code host:port}. The scheme {@code https://} turns TLS on. Default:
   * FENCEPOST_ENDPOINTS, or else the ports 7101 to 7103 of 127.0.0.1.
   */
  public ClientBuilder endpoints(String endpoints) {
    this.endpoints = Objects.requireNonNull(endpoints);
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
    this.caFile = Objects.requireNonNull(caFile);
    return this;
  }

  /** Turns mutual TLS on. The files are PEM, and the key is PKCS #8 without a passphrase. */
  public ClientBuilder certificate(Path certFile, Path keyFile) {
    this.certFile = Objects.requireNonNull(certFile);
    this.keyFile = Objects.requireNonNull(keyFile);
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

  /** Sets the time limit of one call including its retries, from 100 ms to an hour. Default: 30 s. */
  public ClientBuilder callTimeout(Duration timeout) {
    this.callTimeoutMs = Checks.millis("callTimeout", timeout, 100, Checks.HOUR_MS);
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
