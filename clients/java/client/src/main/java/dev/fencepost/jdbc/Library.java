package dev.fencepost.jdbc;

import dev.fencepost.internal.Guards;
import java.util.Arrays;
import java.util.regex.Pattern;

/** A library whose earlier releases would make the guard unsafe. Maven cannot reject those, because it is optional. */
enum Library {
  /** Before it, {@code abort} always fails on this JDK, so the guard could not close a connection that is unsafe. */
  PGJDBC("pgjdbc", "42.7.6"),
  /** Before it, a session could attach a detached entity without a merge, which the guard would not notice. */
  HIBERNATE("Hibernate", "7.0");

  private static final Pattern NUMBERS = Pattern.compile("\\d+(\\.\\d+)*");

  private final String title;
  private final String firstUsable;

  Library(String title, String firstUsable) {
    this.title = title;
    this.firstUsable = firstUsable;
  }

  /** Accepts a version without numbers, which a repackaged library may report. */
  void require(String version) {
    int[] found = numbersOf(version);
    if (found.length > 0 && Arrays.compare(found, numbersOf(firstUsable)) < 0) {
      throw Guards.unsafeSetup(
          "The guard needs %s %s or later, not %s. Upgrade that library.".formatted(title, firstUsable, version));
    }
  }

  private static int[] numbersOf(String version) {
    var numbers = NUMBERS.matcher(version);
    if (!numbers.lookingAt()) return new int[0];
    return Arrays.stream(numbers.group().split("\\.")).mapToInt(Integer::parseInt).toArray();
  }
}
