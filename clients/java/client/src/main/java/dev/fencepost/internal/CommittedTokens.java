package dev.fencepost.internal;

import dev.fencepost.Grant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;

/** The highest committed token of each recently used domain, by store. It reveals a fence that has moved back. */
public final class CommittedTokens {
  private static final int MAX_DOMAINS = 10_000;

  /** The first key is the least recently used. A value never changes. */
  private final Map<List<String>, Map<String, Long>> tokens = new LinkedHashMap<>(16, 0.75f, true);

  /**
   * Returns the token that the fence must have reached in each store, or 0. Call it before reading the fence, because
   * another thread may commit a higher token afterwards.
   */
  public synchronized ToLongFunction<String> reached(Grant grant) {
    var stores = tokens.getOrDefault(keyOf(grant), Map.of());
    // A lease with a higher token has read nothing yet, so an earlier loss cannot harm it.
    return store -> stores.getOrDefault(store, 0L) >= grant.token() ? stores.get(store) : 0;
  }

  /** Returns the highest token of the grant's domain in any store, or 0. */
  public synchronized long highest(Grant grant) {
    return tokens.getOrDefault(keyOf(grant), Map.of()).values().stream().reduce(0L, Math::max);
  }

  public synchronized void remember(String store, Grant grant) {
    var stores = new HashMap<>(tokens.getOrDefault(keyOf(grant), Map.of()));
    stores.merge(store, grant.token(), Math::max);
    tokens.put(keyOf(grant), stores);
    if (tokens.size() > MAX_DOMAINS) tokens.remove(tokens.keySet().iterator().next());
  }

  private static List<String> keyOf(Grant grant) {
    return List.of(grant.issuer(), grant.domain());
  }
}
