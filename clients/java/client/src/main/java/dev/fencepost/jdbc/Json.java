package dev.fencepost.jdbc;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The JSON of the guard's own SQL functions. The JDK has no parser, and a library could conflict with the user's. */
final class Json {
  private static final Pattern FIELD =
      Pattern.compile("\"(\\w+)\"\\s*:\\s*(?:\"((?:[^\"\\\\]|\\\\.)*+)\"|(\\[.*?]|\\w+))");
  private static final Pattern SPECIAL = Pattern.compile("[\\x00-\\x1f\"\\\\]");

  private Json() {}

  static String quote(String text) {
    return '"' + SPECIAL.matcher(text)
        .replaceAll(each -> Matcher.quoteReplacement("\\u%04x".formatted((int) each.group().charAt(0)))) + '"';
  }

  /** The list may be null. */
  static String array(List<String> texts) {
    return texts == null ? "null" : "[" + String.join(",", texts.stream().map(Json::quote).toList()) + "]";
  }

  /** Returns the fields of a flat object. Values other than strings, and control characters, keep their JSON form. */
  static Map<String, String> fields(String json) {
    var fields = new HashMap<String, String>();
    FIELD.matcher(json).results().forEach(each -> fields.put(
        each.group(1), each.group(2) == null ? each.group(3) : each.group(2).replaceAll("\\\\([\"\\\\/])", "$1")));
    return fields;
  }
}
