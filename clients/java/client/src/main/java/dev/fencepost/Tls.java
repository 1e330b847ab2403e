package dev.fencepost;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/**
 * Reads PEM files and key stores. Each call of a supplier reads its files again, and throws an
 * {@link IllegalArgumentException} if they are invalid.
 */
final class Tls {
  private static final Pattern ENCRYPTED = Pattern.compile("BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: *4, *ENCRYPTED");
  private static final int INTEGER = 0x02;
  private static final int OCTET_STRING = 0x04;
  private static final int SEQUENCE = 0x30;

  private Tls() {}

  static Supplier<KeyManager[]> pemKeys(Path certFile, Path keyFile) {
    String rule = "The TLS files " + List.of(certFile, keyFile) + " must be PEM: a certificate and its key.";
    return new TlsFiles<>(List.of(certFile, keyFile), rule, () -> {
      var chain = certificates(certFile);
      var store = emptyStore();
      store.setKeyEntry("client", privateKey(keyFile, chain[0].getPublicKey()), new char[0], chain);
      return keyManagers(store, new char[0]);
    });
  }

  static Supplier<TrustManager[]> pemTrust(Path caFile) {
    String rule = "The TLS files must be PEM, with the CAs in \"" + caFile + "\".";
    return new TlsFiles<>(List.of(caFile), rule, () -> {
      var store = emptyStore();
      for (var certificate : certificates(caFile)) store.setCertificateEntry("ca-" + store.size(), certificate);
      return trustManagers(store);
    });
  }

  static Supplier<KeyManager[]> storedKeys(Path file, char[] password) {
    String rule = "The key store " + file + " must be PKCS #12 or JKS, and the password must open its key.";
    return new TlsFiles<>(List.of(file), rule, () -> {
      var store = KeyStore.getInstance(file.toFile(), password);
      for (String alias : Collections.list(store.aliases())) {
        if (store.getCertificateChain(alias) != null) return keyManagers(store, password);
      }
      throw new IllegalArgumentException("It has no private key with a certificate.");
    });
  }

  static Supplier<TrustManager[]> storedTrust(Path file, char[] password) {
    String rule = "The trust store " + file + " must be PKCS #12 or JKS, and the password must open it.";
    return new TlsFiles<>(List.of(file), rule, () -> {
      var store = KeyStore.getInstance(file.toFile(), password);
      for (String alias : Collections.list(store.aliases())) {
        if (store.getCertificate(alias) != null) return trustManagers(store);
      }
      throw new IllegalArgumentException("It has no trusted certificate. Add the CA with `keytool -importcert`.");
    });
  }

  private static KeyStore emptyStore() throws IOException, GeneralSecurityException {
    var store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    return store;
  }

  private static KeyManager[] keyManagers(KeyStore store, char[] password) throws GeneralSecurityException {
    var factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    factory.init(store, password);
    return factory.getKeyManagers();
  }

  private static TrustManager[] trustManagers(KeyStore store) throws GeneralSecurityException {
    var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init(store);
    return factory.getTrustManagers();
  }

  private static Certificate[] certificates(Path file) throws IOException, GeneralSecurityException {
    var certificates = new ArrayList<Certificate>();
    for (byte[] block : blocks(file, Files.readString(file, ISO_8859_1), "CERTIFICATE")) {
      certificates.add(CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(block)));
    }
    return certificates.toArray(Certificate[]::new);
  }

  private static PrivateKey privateKey(Path file, PublicKey certified) throws IOException, GeneralSecurityException {
    String text = Files.readString(file, ISO_8859_1);
    Checks.require(!ENCRYPTED.matcher(text).find(),
        "The key is encrypted. Decrypt it with `openssl pkey -in %s -out NEW_FILE`, or use a key store.", file);
    byte[] key = blocks(file, text, "PRIVATE KEY").getFirst();
    var factory = KeyFactory.getInstance(certified.getAlgorithm());
    try {
      return factory.generatePrivate(new PKCS8EncodedKeySpec(key));
    } catch (InvalidKeySpecException _) {
      // Java reads only PKCS #8, which is a version and an algorithm in front of a SEC 1 or PKCS #1 key (RFC 5208 §5).
      byte[] wrapped = der(SEQUENCE, der(INTEGER, new byte[1]), algorithmOf(certified), der(OCTET_STRING, key));
      return factory.generatePrivate(new PKCS8EncodedKeySpec(wrapped));
    }
  }

  /** Decodes the PEM blocks whose label ends with {@code label}. A file may hold other blocks and text between them. */
  private static List<byte[]> blocks(Path file, String text, String label) {
    var pattern = Pattern.compile("-BEGIN [\\w .]*" + label + " *-+([^-]+)-+END", Pattern.CASE_INSENSITIVE);
    var blocks = pattern.matcher(text).results().map(block -> Base64.getMimeDecoder().decode(block.group(1))).toList();
    Checks.require(!blocks.isEmpty(), "%s has no %s block.", file, label);
    return blocks;
  }

  /** Returns the first element of a SubjectPublicKeyInfo. For RSA and named curves, its length takes one byte. */
  private static byte[] algorithmOf(PublicKey key) {
    byte[] info = key.getEncoded();
    int start = 2 + (info[1] < 0 ? info[1] & 0x7f : 0);
    return Arrays.copyOfRange(info, start, start + 2 + info[start + 1]);
  }

  /** Encodes a DER element of less than 64 KiB. */
  private static byte[] der(int tag, byte[]... parts) {
    int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
    var element = new ByteArrayOutputStream();
    element.write(tag);
    if (length > 0x7f) element.write(length > 0xff ? 0x82 : 0x81);
    if (length > 0xff) element.write(length >> 8);
    element.write(length);
    for (byte[] part : parts) element.writeBytes(part);
    return element.toByteArray();
  }
}
