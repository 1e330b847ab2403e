package dev.fencepost;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.FormatMethod;
import java.time.Duration;
import java.util.Locale;
import java.util.regex.Pattern;

/** Validates arguments. Each method throws an {@link IllegalArgumentException}. */
final class Checks {
  static final int HOUR_MS = 3_600_000;
  static final int DAY_MS = 24 * HOUR_MS;
  static final int MAX_SLOTS = 1_000;
  static final Pattern DOMAIN = Pattern.compile("[\\w.~:@+=-]+(/[\\w.~:@+=-]+)*");

  private Checks() {}

  @FormatMethod
  static void require(boolean condition, String format, Object... values) {
    if (!condition) throw new IllegalArgumentException(String.format(Locale.ROOT, format, values));
  }

  static int range(String name, int value, int min, int max) {
    require(min <= value && value <= max, "%s must be from %d to %d, not %d.", name, min, max, value);
    return value;
  }

  static int millis(String name, Duration value, long min, long max) {
    return (int) longMillis(name, value, min, max);
  }

  static long longMillis(String name, Duration value, long min, long max) {
    require(value.compareTo(Duration.ofMillis(min)) >= 0 && value.compareTo(Duration.ofMillis(max)) <= 0,
        "%s must be from %d ms to %d s, not %s.", name, min, max / 1_000, value);
    return value.toMillis();
  }

  static void domain(String domain, int maxBytes) {
    require(domain.length() <= maxBytes && DOMAIN.matcher(domain).matches(),
        "The domain must be segments of [A-Za-z0-9._~:@+=-] between single slashes, at most %d bytes, not \"%.300s\". "
            + "Names.encodeDomain makes a domain of any text.", maxBytes, domain);
  }

  /** Java would silently encode a lone surrogate as a question mark. */
  static byte[] utf8(String name, String text) {
    require(UTF_8.newEncoder().canEncode(text), "%s has a lone surrogate, so it has no UTF-8 form.", name);
    return text.getBytes(UTF_8);
  }
}
