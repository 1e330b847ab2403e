package dev.fencepost;

import static dev.fencepost.Support.assertFails;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.fencepost.shaded.io.grpc.TlsServerCredentials;
import dev.fencepost.shaded.v1.GetRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Keys from OpenSSL, against a node that requires a client certificate. */
final class TlsTest {
  private static final char[] PASSWORD = "secret".toCharArray();
  private static final String FILES = """
      for name in ca node other pkcs8; do openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out $name.key; done
      openssl ecparam -genkey -name prime256v1 -noout -out sec1.key
      openssl ecparam -genkey -name secp384r1 -out parameters.key
      openssl genrsa -traditional -out pkcs1.key 2048
      openssl genpkey -algorithm ED25519 -out ed25519.key
      for name in ca other; do openssl req -x509 -key $name.key -subj /CN=$name -out $name.crt; done
      sign() { name=$1; shift; openssl req -x509 -CA ca.crt -CAkey ca.key -key $name.key -subj /CN=$name -out $name.crt "$@"; }
      sign node -addext subjectAltName=IP:127.0.0.1
      for name in pkcs8 sec1 parameters pkcs1 ed25519; do sign $name; done
      cat sec1.key sec1.crt ca.crt | awk '{ print $0 "\\r" }' | tee combined.key >combined.crt
      cat other.crt ca.crt >cas.crt
      openssl pkey -in sec1.key -aes128 -passout pass:secret -out encrypted-pkcs8.key
      openssl ec -in sec1.key -aes128 -passout pass:secret -out encrypted-sec1.key
      openssl pkcs12 -export -inkey sec1.key -in sec1.crt -passout pass:secret -out keys.pkcs12
      openssl pkcs12 -export -nokeys -in ca.crt -passout pass:secret -out untrusted.pkcs12
      """;

  @TempDir static Path folder;
  private static ScriptedNode node;

  @BeforeAll
  static void start() throws Exception {
    var openssl = new ProcessBuilder("sh", "-ec", FILES).directory(folder.toFile()).redirectErrorStream(true).start();
    String output = new String(openssl.getInputStream().readAllBytes(), UTF_8);
    assertEquals(0, openssl.waitFor(), output);
    var protection = new KeyStore.PasswordProtection(PASSWORD);
    var keys = KeyStore.getInstance(file("keys.pkcs12").toFile(), PASSWORD);
    writeStore("keys", "jks", keys.getEntry(keys.aliases().nextElement(), protection), protection);
    try (var in = Files.newInputStream(file("ca.crt"))) {
      var ca = new KeyStore.TrustedCertificateEntry(CertificateFactory.getInstance("X.509").generateCertificate(in));
      for (String type : List.of("pkcs12", "jks")) writeStore("trust", type, ca, null);
    }
    node = nodeWith("node");
  }

  @AfterAll
  static void stop() {
    node.close();
  }

  private static void writeStore(String name, String type, KeyStore.Entry entry, KeyStore.PasswordProtection protection)
      throws Exception {
    var store = KeyStore.getInstance(type);
    store.load(null, null);
    store.setEntry(name, entry, protection);
    try (var out = Files.newOutputStream(file(name + "." + type))) {
      store.store(out, PASSWORD);
    }
  }

  private static ScriptedNode nodeWith(String name) throws IOException {
    return new ScriptedNode(TlsServerCredentials.newBuilder()
        .keyManager(file(name + ".crt").toFile(), file(name + ".key").toFile())
        .trustManager(file("ca.crt").toFile())
        .clientAuth(TlsServerCredentials.ClientAuth.REQUIRE)
        .build());
  }

  private static Path file(String name) {
    return folder.resolve(name);
  }

  private static ClientBuilder builder() {
    return FencepostClient.builder().endpoints(node.address());
  }

  private static ClientBuilder withManagers(String ca) {
    return builder()
        .trustManagers(Tls.pemTrust(file(ca)).get())
        .keyManagers(Tls.storedKeys(file("keys.jks"), PASSWORD).get());
  }

  private static void assertAcquires(ClientBuilder builder) throws Exception {
    try (var client = builder.connect()) {
      assertTrue(client.acquire("a").isHeld());
    }
  }

  /** Makes a single attempt, because a client would retry until its time limit. */
  private static void assertRejected(String text, ClientBuilder builder) {
    var link = new Link(builder.endpoints, new Settings(builder, Map.of()), false, 0);
    var request = GetRequest.getDefaultInstance();
    assertFails(ExecutionException.class, text, link.send(Rpc.GET, request, 90_000, null)::get);
    link.release();
  }

  private static void assertInvalid(String text, Executable call) {
    assertFails(IllegalArgumentException.class, text, call);
  }

  @ParameterizedTest
  @CsvSource({"pkcs8,PRIVATE KEY", "ed25519,PRIVATE KEY", "sec1,EC PRIVATE KEY", "combined,EC PRIVATE KEY",
      "parameters,EC PARAMETERS", "pkcs1,RSA PRIVATE KEY"})
  void aPemKeyWorks(String name, String firstLabel) throws Exception {
    assertTrue(Files.readString(file(name + ".key")).startsWith("-----BEGIN " + firstLabel));
    assertAcquires(builder().caFile(file("cas.crt")).certificate(file(name + ".crt"), file(name + ".key")));
  }

  @ParameterizedTest
  @ValueSource(strings = {"pkcs12", "jks"})
  void storesWork(String type) throws Exception {
    assertAcquires(builder().trustStore(file("trust." + type), PASSWORD).keyStore(file("keys." + type), PASSWORD));
  }

  @Test
  void managersWork() throws Exception {
    assertAcquires(withManagers("ca.crt"));
  }

  @Test
  void aNodeNeedsATrustedCertificateForItsAddress() throws Exception {
    assertRejected("PKIX", withManagers("other.crt"));
    try (var misnamed = nodeWith("pkcs8")) {
      assertRejected("subject alternative names", withManagers("ca.crt").endpoints(misnamed.address()));
    }
  }

  @Test
  void aConnectionReadsTheFilesAgain() throws Exception {
    var cas = Files.copy(file("other.crt"), file("rotated.crt"));
    try (var client = withManagers("other.crt").caFile(cas).connect()) {
      Files.writeString(cas, Files.readString(file("ca.crt")));
      assertTrue(client.acquire("a").isHeld());
    }
  }

  @Test
  void onlyChangedFilesAreParsedAgain() throws Exception {
    var key = Files.copy(file("pkcs8.key"), file("replaced.key"));
    var keys = Tls.pemKeys(file("sec1.crt"), key);
    var first = keys.get();
    assertSame(first, keys.get());
    Files.writeString(key, "half written");
    assertInvalid("no PRIVATE KEY block", keys::get);
    Files.writeString(key, Files.readString(file("sec1.key")));
    assertNotSame(first, keys.get());
  }

  @Test
  void badFilesNameTheirProblem() {
    Map.of(
        "encrypted-pkcs8.key", "The key is encrypted. Decrypt it",
        "encrypted-sec1.key", "The key is encrypted. Decrypt it",
        "ca.crt", "ca.crt has no PRIVATE KEY block",
        "pkcs1.key", "a certificate and its key",
        "missing.key", "NoSuchFile")
        .forEach((key, text) -> assertInvalid(text, builder().certificate(file("sec1.crt"), file(key))::connect));
    assertInvalid("password was incorrect", builder().keyStore(file("keys.pkcs12"), "wrong".toCharArray())::connect);
    assertInvalid("must be PKCS #12 or JKS", builder().keyStore(file("sec1.key"), PASSWORD)::connect);
    assertInvalid("no private key", builder().keyStore(file("trust.jks"), PASSWORD)::connect);
    assertInvalid("keytool -importcert", builder().trustStore(file("untrusted.pkcs12"), PASSWORD)::connect);
    assertInvalid("X509TrustManager", builder()::trustManagers);
    assertInvalid("X509ExtendedKeyManager", builder()::keyManagers);
  }
}
