package dev.fencepost;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import org.jspecify.annotations.NullMarked;

/** Maps texts to domains and shards, with the same results as the other clients. */
@NullMarked
public final class Names {
  private static final int MAX_ENCODED = 247;
  private static final int KEPT_BEFORE_HASH = 180;

  private Names() {}

  /**
   * Turns any text into a domain, as docs/internals/client-protocol.md specifies. Encode a text exactly once.
   *
   * @throws IllegalArgumentException if the text has a lone surrogate
   */
  public static String encodeDomain(String text) {
    byte[] bytes = Checks.utf8("The text", text);
    if (bytes.length == 0) return "=";
    var domain = new StringBuilder();
    for (int at = 0; at < bytes.length; at++) {
      byte each = bytes[at];
      boolean plain = each > 0 && (Character.isLetterOrDigit(each) || "._~:@+-".indexOf(each) >= 0);
      boolean separator = each == '/' && at > 0 && at < bytes.length - 1 && bytes[at - 1] != '/';
      if (plain || separator) domain.append((char) each);
      else domain.append('=').append(HexFormat.of().withUpperCase().toHexDigits(each));
    }
    if (domain.length() <= MAX_ENCODED) return domain.toString();
    return domain.substring(0, KEPT_BEFORE_HASH) + "==" + HexFormat.of().formatHex(sha256(bytes));
  }

  /**
   * Returns the shard of a key, from 0 to {@code shards - 1}.
   *
   * @throws IllegalArgumentException if shards is not from 1 to 1 000, or the key has a lone surrogate
   */
  public static int shardOf(String key, int shards) {
    int hash = ByteBuffer.wrap(sha256(Checks.utf8("The key", key))).getInt();
    return Integer.remainderUnsigned(hash, Checks.range("shards", shards, 1, Checks.MAX_SLOTS));
  }

  static byte[] sha256(byte[] bytes) {
    try {
      return MessageDigest.getInstance("SHA-256").digest(bytes);
    } catch (NoSuchAlgorithmException error) {
      throw new AssertionError("Every Java platform has SHA-256.", error);
    }
  }
}
