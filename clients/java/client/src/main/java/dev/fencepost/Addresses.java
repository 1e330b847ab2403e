package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;

/**
 * Looks up the current IP addresses of a host. The JVM caches them for 30 s, which outlasts a lease, and only a setting
 * for the whole process changes that. Its cache tells upper from lower case, but DNS does not (RFC 4343). Another
 * spelling therefore reaches the system's resolver, with its hosts file and search domains.
 */
final class Addresses {
  /** Five letters give a new spelling each second. */
  private static final int VARIED_LETTERS = 5;
  /** A spelling returns after this time, when the JVM has forgotten it. */
  private static final long CYCLE_MS = 32_000;
  /** All connections of the process share a lookup while it runs, and for this time afterwards. */
  private static final long SHARED_MS = 1_000;
  private static final Map<String, CompletableFuture<List<InetAddress>>> LOOKUPS = new ConcurrentHashMap<>();

  private Addresses() {}

  static CompletableFuture<List<InetAddress>> of(String host) {
    return LOOKUPS.computeIfAbsent(host, name -> CompletableFuture.supplyAsync(() -> {
      try {
        return List.of(lookUp(name));
      } catch (UnknownHostException error) {
        throw new CompletionException(error);
      } finally {
        CompletableFuture.delayedExecutor(SHARED_MS, MILLISECONDS, Task.POOL).execute(() -> LOOKUPS.remove(name));
      }
    }, Task.POOL));
  }

  private static InetAddress[] lookUp(String host) throws UnknownHostException {
    try {
      return InetAddress.getAllByName(currentSpelling(host));
    } catch (UnknownHostException _) {
      // A custom resolver may compare names exactly, as the JDK does with the zone of an IPv6 address.
      return InetAddress.getAllByName(host);
    }
  }

  private static String currentSpelling(String host) {
    char[] name = host.toLowerCase(Locale.ROOT).toCharArray();
    int[] letters = IntStream.range(0, name.length).filter(at -> Character.isLetter(name[at]))
        .limit(VARIED_LETTERS).toArray();
    long turn = Clock.ms() / (CYCLE_MS >> letters.length);
    for (int at : letters) {
      if (turn % 2 != 0) name[at] = Character.toUpperCase(name[at]);
      turn /= 2;
    }
    return new String(name);
  }
}
