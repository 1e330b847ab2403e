package dev.fencepost;

import org.jspecify.annotations.NullMarked;

/**
 * Fetches a bearer token for a client's first call, again after about half of the token's lifetime, and after a denial.
 * All calls share one run. While the callback fails, the client keeps using the last token until it expires.
 */
@FunctionalInterface
@NullMarked
public interface BearerTokenCallback {
  /**
   * Returns a JSON Web Token, or a token from {@code fencepost token create}. It runs on a daemon thread of its own,
   * which is interrupted after 30 s.
   */
  String fetch() throws Exception;
}
