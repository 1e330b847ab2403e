package dev.fencepost;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Supplies what some TLS files hold now, and parses them only when their contents have changed. A key store derives
 * its keys from a password, which is slow by design. If each connection did that, the retries on a busy host would take
 * the CPU that their own handshakes need.
 */
final class TlsFiles<T> implements Supplier<T> {
  interface Parser<T> {
    T parse() throws IOException, GeneralSecurityException;
  }

  private final List<Path> files;
  private final String rule;
  private final Parser<T> parser;
  private List<ByteBuffer> parsedContents = List.of();
  private T parsed;

  /** The rule says what valid files are. It opens the message of every error. */
  TlsFiles(List<Path> files, String rule, Parser<T> parser) {
    this.files = files;
    this.rule = rule;
    this.parser = parser;
  }

  @Override
  public synchronized T get() {
    try {
      var contents = contents();
      if (contents.equals(parsedContents)) return parsed;
      T fresh = parser.parse();
      // The parser opens the files itself, so it may have seen a replacement.
      if (contents.equals(contents())) {
        parsedContents = contents;
        parsed = fresh;
      }
      return fresh;
    } catch (IOException | GeneralSecurityException | RuntimeException error) {
      String problem = error instanceof IllegalArgumentException ? error.getMessage() : error.toString();
      throw new IllegalArgumentException(rule + " " + problem, error);
    }
  }

  private List<ByteBuffer> contents() throws IOException {
    var contents = new ArrayList<ByteBuffer>();
    for (Path file : files) contents.add(ByteBuffer.wrap(Files.readAllBytes(file)));
    return contents;
  }
}
