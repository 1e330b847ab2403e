package dev.fencepost;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Supplier;
import javax.net.ssl.KeyManager;
import javax.net.ssl.TrustManager;

/** A client's folder, as {@code fencepost deploy} and {@code fencepost cert} write it. */
final class ClientFolder {
  static final String VARIABLE = "FENCEPOST_CLIENT_DIR";

  private final Path path;
  private final String label;
  private final List<String> names;

  /** Messages name the {@code setting} that gave the path. */
  ClientFolder(String setting, Path path) {
    // Ignoring an empty path could turn TLS off.
    Checks.require(!path.toString().isBlank(), "%s is empty: give the path of a folder, or unset it.", setting);
    this.path = path;
    label = setting + " (" + path + ")";
    try (var files = Files.list(path)) {
      names = files.map(file -> file.getFileName().toString()).toList();
    } catch (IOException error) {
      throw unreadable(error);
    }
  }

  /** Returns the endpoints, separated by commas. */
  String endpoints() {
    Checks.require(names.contains("endpoints"),
        "%s has no file \"endpoints\": run `fencepost deploy sync`, and copy the new folder.", label);
    try {
      String text = Files.readString(path.resolve("endpoints")).replace("\uFEFF", "").replaceAll("\\R", ",");
      Checks.require(!text.replace(",", "").isBlank(),
          "%s lists no node in \"endpoints\": give one host:port on each line.", label);
      return text;
    } catch (IOException error) {
      throw unreadable(error);
    }
  }

  Supplier<TrustManager[]> trust() {
    return Tls.pemTrust(path.resolve("ca.pem"));
  }

  /** Returns null if the folder has no certificate. */
  Supplier<KeyManager[]> keys() {
    boolean hasCertificate = names.contains("client.pem") || names.contains("client-key.pem");
    return hasCertificate ? Tls.pemKeys(path.resolve("client.pem"), path.resolve("client-key.pem")) : null;
  }

  /** Returns null if the folder has no token. Only a client with a certificate can do without one. */
  Path tokenFile(boolean hasCertificate) {
    if (names.contains("token")) return path.resolve("token");
    Checks.require(hasCertificate, "%s has neither \"token\" nor \"client.pem\": name the folder of one client.", label);
    return null;
  }

  private IllegalArgumentException unreadable(IOException error) {
    return new IllegalArgumentException(label + " cannot be read: " + error, error);
  }
}
