package dev.fencepost;

import dev.fencepost.v1.ResponseHeader;
import dev.fencepost.v1.VerifyRequest;
import java.util.Set;

/** One address: its current connection, its health, and single attempts. */
final class Endpoint {
  private static final long HANDSHAKE_MS = 1_000;
  private static final long MAX_HANDSHAKE_MS = 8_000;
  private static final Set<String> CANNOT_SERVE = Set.of(
      "NO_LEADER", "LEADER_CHANGED", "SHUTTING_DOWN", "TOO_MANY_HELD_CALLS", "NOT_FORMED", "NODE_BEHIND", "TIMED_OUT",
      "KEYS_UNAVAILABLE");

  final String address;
  /** The header of the last response. Its fields are empty before the first. */
  volatile ResponseHeader header = ResponseHeader.getDefaultInstance();
  volatile long avoidUntil;
  private final Settings settings;
  private final Endpoints owner;
  /** Whether a connection has stayed silent. gRPC never gets past a silent IP address to the name's next one. */
  private volatile boolean hasSilentAddress;
  /** After a failure, a connection looks the name up afresh, and starts at its next IP address. */
  private volatile int turn;
  private Link link;
  private long avoidMs = Times.AVOID_SILENT_MS;
  /** The time that a new connection gets for its first response. It doubles, so that a slow link succeeds at last. */
  private long handshakeMs = HANDSHAKE_MS;

  Endpoint(String address, Settings settings, Endpoints owner) {
    this.owner = owner;
    this.address = address;
    this.settings = settings;
  }

  <Q, R> Rpc.Response<R> send(Rpc<Q, R> rpc, Q request, long limitMs, Scope scope) throws InterruptedException {
    long endsAt = Clock.ms() + limitMs;
    String token = settings.awaitBearerToken(limitMs, scope);
    long timeoutMs = Math.max(1, endsAt - Clock.ms());
    boolean isRenewal = rpc.equals(Rpc.RENEW);
    if (isRenewal) leaveSilentRenewals();
    Link used = retainLink(scope);
    long sentAt = Clock.ms();
    var result = used.send(rpc, request, timeoutMs, token);
    try {
      var response = owner.liveness.await(this, request, result, timeoutMs, scope);
      if (response == null) throw FencepostException.unreachable(address + ": no response in " + timeoutMs + " ms.");
      onResponse();
      return response;
    } catch (FencepostException error) {
      onFailure(error, used, sentAt, Clock.ms() - sentAt >= timeoutMs, isRenewal);
      throw classify(error, token);
    } finally {
      result.cancel(false);
      used.release();
    }
  }

  /** Makes a liveness check. A failure is only a suspicion, so the endpoint is not avoided. */
  ResponseHeader check(VerifyRequest request, long timeoutMs, Scope scope) throws InterruptedException {
    String token = settings.awaitBearerToken(timeoutMs, scope);
    Link used = retainLink(scope);
    long sentAt = Clock.ms();
    try {
      var response = scope.await(used.send(Rpc.VERIFY, request, timeoutMs, token), timeoutMs);
      if (response == null) throw FencepostException.unreachable(address + ": no response to a liveness check.");
      return response.header();
    } catch (FencepostException error) {
      replaceIfSilent(used, sentAt, Clock.ms() - sentAt >= timeoutMs, /* isRenewal= */ false);
      throw error;
    } finally {
      used.release();
    }
  }

  /** Makes the error of a call with this token retryable, if its cause is temporary. */
  FencepostException classify(FencepostException error, String token) {
    // A call keeps the token with which it began, and a node ends it when that token is removed.
    if (error.is("UNAUTHENTICATED") && settings.replaceBearerToken(token)) {
      return FencepostException.unreachable(error.getMessage() + " The bearer token is being replaced.");
    }
    // Settings that have worked are not mistaken. A proxy responds with 404 until it has loaded its routes.
    if (error.is(FencepostException.UNEXPECTED) && owner.seenRevision() > 0) {
      return FencepostException.unreachable(error.getMessage() + " A proxy may be restarting.");
    }
    return error;
  }

  Link newLink() {
    // A large fleet tries one IP address after another, because slow nodes would get a handshake for each.
    boolean allAddresses = hasSilentAddress && !owner.liveness.isCrowded();
    return new Link(address, settings, allAddresses, turn);
  }

  /**
   * The link sends no pings, because a close after their timeout would look like a death. It has one connection,
   * because others would hide its GOAWAY.
   */
  Link newLifelineLink() {
    return new Link(address, settings, /* allAddresses= */ false, turn, /* pings= */ false);
  }

  void noteFailure(Link used) {
    turn = used.turn + 1;
    if (used.respondedAt < 0 && Clock.ms() - used.openedAt >= HANDSHAKE_MS) hasSilentAddress = true;
  }

  /** Records that a renewal is overdue, but still open. */
  synchronized void noteOverdue(long sentAt) {
    avoidUnresponsive();
    if (link == null) return;
    link.overdueRenewalAt = Math.max(sentAt, link.openedAt);
    if (link.silentSince <= link.respondedAt) link.silentSince = link.overdueRenewalAt;
  }

  void avoid(long ms) {
    avoidUntil = Clock.ms() + ms;
  }

  /** Closes the connection after its calls in flight. A later call opens a new one. */
  synchronized void disconnect() {
    if (link != null) link.release();
    link = null;
  }

  private synchronized Link retainLink(Scope scope) {
    scope.requireOpen();
    if (link == null) {
      try {
        link = newLink();
      } catch (FencepostException error) {
        avoid(Times.AVOID_SILENT_MS);
        throw error;
      }
    }
    link.retain();
    return link;
  }

  private synchronized void onResponse() {
    avoidUntil = 0;
    avoidMs = Times.AVOID_SILENT_MS;
    handshakeMs = HANDSHAKE_MS;
  }

  private synchronized void onFailure(
      FencepostException error, Link used, long sentAt, boolean timedOut, boolean isRenewal) {
    boolean unresponsive = error.is(FencepostException.UNREACHABLE, FencepostException.UNEXPECTED);
    boolean cannotServe = CANNOT_SERVE.contains(error.code());
    if (unresponsive || error.is("TIMED_OUT")) {
      avoidUnresponsive();
    } else if (cannotServe || error.is("UNAUTHENTICATED", "PERMISSION_DENIED")) {
      avoid(Times.AVOID_UNAVAILABLE_MS);
    }
    if (used != link) return;
    if (error.is("TIMED_OUT") && isPatient(isRenewal)) return;
    // A single address may be a load balancer, where only a new connection can reach a node that has a leader.
    if (cannotServe && settings.addresses.size() == 1) {
      turn = used.turn + 1;
      disconnect();
    }
    if (unresponsive) replaceIfSilent(used, sentAt, timedOut, isRenewal);
  }

  private synchronized void avoidUnresponsive() {
    avoid(avoidMs);
    avoidMs = Math.min(2 * avoidMs, Times.MAX_AVOID_SILENT_MS);
  }

  /** An overdue renewal has not timed out, so its retry checks the silence. */
  private synchronized void leaveSilentRenewals() {
    if (link == null) return;
    boolean hasOverdueRenewal = link.overdueRenewalAt > link.respondedAt;
    if (hasOverdueRenewal || !owner.liveness.isCrowded()) {
      replaceIfSilent(link, link.silentSince, /* timedOut= */ true, /* isRenewal= */ true);
    }
  }

  /** Returns whether a timeout probably means a busy node, which the handshakes of a large fleet would slow further. */
  private boolean isPatient(boolean isRenewal) {
    if (!owner.liveness.isCrowded()) return false;
    if (!isRenewal) return true;
    // A lease cannot outwait a connection that a proxy has swallowed. During a handshake, it can renew elsewhere.
    return link.isConnecting() && settings.addresses.size() > 1;
  }

  private synchronized void replaceIfSilent(Link used, long sentAt, boolean timedOut, boolean isRenewal) {
    if (used != link || used.respondedAt >= sentAt) return;
    noteFailure(used);
    if (used.silentSince <= used.respondedAt) used.silentSince = sentAt;
    long limitMs = isPatient(isRenewal) ? Times.CROWDED_SILENCE_MS : Times.CONNECTION_SILENCE_MS;
    if (timedOut && Clock.ms() - used.silentSince < limitMs) return;
    if (timedOut && used.respondedAt < 0) {
      if (Clock.ms() - used.openedAt < handshakeMs) return;
      handshakeMs = Math.min(2 * handshakeMs, MAX_HANDSHAKE_MS);
    }
    // TCP does not report a hung node, and gRPC's own reconnection backs off for minutes.
    disconnect();
  }
}
