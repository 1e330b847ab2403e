package dev.fencepost.redis;

import java.util.List;

/** The part of the guard that depends on the Redis library. */
interface Driver {
  /**
   * Sends a command to the node that has the key, and never again after a lost response. An error reply is the message
   * of the exception. Any other reply consists of strings, numbers, lists and null.
   */
  Object send(String key, String command, List<String> args);

  /** Sends a command without a key to each primary of a cluster, or else to the one server, and returns the replies. */
  default List<Object> sendToPrimaries(String command, List<String> args) {
    return List.of(send("", command, args));
  }
}
