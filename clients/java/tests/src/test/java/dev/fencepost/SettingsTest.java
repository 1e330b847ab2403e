package dev.fencepost;

import static dev.fencepost.Support.HOUR;
import static dev.fencepost.Support.assertFails;
import static dev.fencepost.Support.until;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.gson.Gson;
import dev.fencepost.shaded.io.grpc.TlsServerCredentials;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

final class SettingsTest {
  private static final String TOKEN = "fpbt_" + "a".repeat(43);

  @TempDir Path folder;

  private static Settings from(Map<String, String> environment) {
    return new Settings(FencepostClient.builder(), environment);
  }

  private static void assertInvalid(String text, Executable call) {
    assertFails(IllegalArgumentException.class, text, call);
  }

  @Test
  void endpointsHaveSeveralForms() {
    var settings = from(Map.of("FENCEPOST_ENDPOINTS", "node-1.invalid, :9,,https://b.invalid/,[::1]:8"));
    assertEquals(List.of("node-1.invalid:7101", "127.0.0.1:9", "b.invalid:443", "[::1]:8"), settings.addresses);
  }

  @Test
  void badInputNamesItsLimit() {
    assertInvalid("host:port", () -> from(Map.of("FENCEPOST_ENDPOINTS", "7101")));
    assertInvalid("\"...@a.invalid\"", () -> from(Map.of("FENCEPOST_ENDPOINTS", "me:secret@a.invalid")));
    assertInvalid("DNS name", () -> from(Map.of("FENCEPOST_ENDPOINTS", ":9,node_1.invalid")));
    assertInvalid("65535", () -> from(Map.of("FENCEPOST_ENDPOINTS", ":70000")));
    assertInvalid("TLS files", () -> from(Map.of("FENCEPOST_CA_FILE", "")));
    assertInvalid("must be PEM", () -> from(Map.of("FENCEPOST_CA_FILE", "package.json")));
    assertInvalid("not a token", () -> from(Map.of("FENCEPOST_BEARER_TOKEN_FILE", TOKEN)));
    assertInvalid("Enable TLS", FencepostClient.builder().endpoints("127.invalid").bearerToken(TOKEN)::connect);
    assertInvalid("86400 s", () -> HOUR.withTtl(Duration.ofSeconds(Long.MAX_VALUE)));
    assertInvalid("4096", () -> HOUR.withMetadata(Map.of("a", "é".repeat(2_048))));
    assertInvalid("encodeDomain", () -> HOUR.validate("a//b"));
    assertInvalid("no slots", () -> HOUR.withShared(true).withSlots(2).validate("a"));
    assertInvalid("surrogate", () -> Names.encodeDomain("\ud800"));
  }

  @Test
  void theEnvironmentsTokenGoesOnlyToItsOwnCluster() {
    var environment = Map.of("FENCEPOST_BEARER_TOKEN", TOKEN);
    assertEquals(TOKEN, from(environment).token());
    assertNull(new Settings(FencepostClient.builder().endpoints(":9"), environment).token());
  }

  @Test
  void aRotatedTokenGetsANewStream() throws Exception {
    var file = Files.writeString(folder.resolve("token"), TOKEN + "\n");
    try (var node = new ScriptedNode();
        var client = FencepostClient.builder().endpoints(node.address()).bearerTokenFile(file).connect()) {
      node.hasPipeline = true;
      client.acquire("a").close();
      int before = node.streams.get();
      Files.writeString(file, TOKEN.replace('a', 'b'));
      until(() -> {
        client.acquire("a").close();
        return node.streams.get() > before;
      });
    }
  }

  @Test
  void mutualTlsTakesTheFilesOfTheCertCommand() throws Exception {
    var cert = new ProcessBuilder(
        System.getenv("FENCEPOST_TEST_COMMAND"), "cert", "--dir", "certs", "--node", "n1=127.0.0.1", "--client", "app");
    var command = cert.directory(folder.toFile()).redirectErrorStream(true).start();
    String output = new String(command.getInputStream().readAllBytes(), UTF_8);
    assertEquals(0, command.waitFor(), output);
    Function<String, File> pem = name -> folder.resolve("certs/" + name + ".pem").toFile();
    var credentials = TlsServerCredentials.newBuilder()
        .keyManager(pem.apply("n1/server"), pem.apply("n1/server-key"))
        .trustManager(pem.apply("n1/ca"))
        .clientAuth(TlsServerCredentials.ClientAuth.REQUIRE);
    try (var node = new ScriptedNode(credentials.build())) {
      var builder = FencepostClient.builder()
          .endpoints(node.address())
          .certificate(pem.apply("app/client").toPath(), pem.apply("app/client-key").toPath());
      try (var trusting = builder.caFile(pem.apply("n1/ca").toPath()).connect()) {
        assertTrue(trusting.acquire("a").isHeld());
      }
      try (var other = builder.caFile(pem.apply("n1/peer-ca").toPath()).callTimeout(Duration.ofMillis(500)).connect()) {
        var error = assertThrows(FencepostException.class, () -> other.acquire("a"));
        assertEquals(List.of("UNREACHABLE", false), List.of(error.code(), error.isOutcomeUnknown()));
      }
    }
  }

  @Test
  void encodeDomainMatchesTheVectors() throws IOException {
    record Vector(String text, String domain) {}
    for (var each : new Gson().fromJson(Files.readString(Path.of("docs/lock-names.json")), Vector[].class)) {
      assertEquals(each.domain(), Names.encodeDomain(each.text()));
    }
  }
}
