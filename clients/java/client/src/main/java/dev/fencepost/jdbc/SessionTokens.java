package dev.fencepost.jdbc;

import dev.fencepost.Grant;
import java.util.Collections;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import org.hibernate.Session;
import org.hibernate.SessionEventListener;

/** The tokens under which a session's entities can miss only the writes of their own holder. */
final class SessionTokens {
  private static final Map<Session, SessionTokens> ALL = Collections.synchronizedMap(new WeakHashMap<>());

  /** The tokens of {@code fenced}. */
  final Set<Grant> refreshed = new HashSet<>();
  /** The tokens of {@code advance}, which refreshes fewer entities. */
  final Set<Grant> repaired = new HashSet<>();

  private SessionTokens() {}

  static SessionTokens of(Session session) {
    return ALL.computeIfAbsent(session, key -> {
      var tokens = new SessionTokens();
      session.addEventListeners(new CacheHits(tokens));
      return tokens;
    });
  }

  /** An entry of the second-level cache can be older than any token. */
  private record CacheHits(SessionTokens tokens) implements SessionEventListener {
    @Override
    public void cacheGetEnd(boolean hit) {
      if (!hit) return;
      tokens.refreshed.clear();
      tokens.repaired.clear();
    }
  }
}
