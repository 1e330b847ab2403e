package dev.fencepost;

import dev.fencepost.ConnectionPolicy.Attempt;
import dev.fencepost.ConnectionPolicy.Reconnect;
import dev.fencepost.v1.ResponseHeader;
import dev.fencepost.v1.VerifyRequest;

/** One address: its connections and single attempts. The connection policy says when a connection is replaced. */
final class Endpoint {
  final String address;
  /** The endpoint's number in the policy. */
  final int at;
  /** The cluster name in the last response, or empty. */
  volatile String cluster = "";
  private final Settings settings;
  private final Endpoints owner;
  private final ConnectionPolicy policy;
  /** Whether a connection has stayed silent. gRPC never gets past a silent IP address to the name's next one. */
  private volatile boolean hasSilentAddress;
  /** After a failure, a connection looks the name up afresh, and starts at its next IP address. */
  private volatile int turn;
  private Link link;

  Endpoint(int at, Settings settings, Endpoints owner) {
    this.at = at;
    this.settings = settings;
    this.owner = owner;
    address = settings.addresses.get(at);
    policy = owner.policy;
  }

  <Q, R> Rpc.Response<R> send(Rpc<Q, R> rpc, Q request, long limitMs, Scope scope) throws InterruptedException {
    long endsAt = Clock.ms() + limitMs;
    String token = settings.awaitBearerToken(limitMs, scope);
    long timeoutMs = Math.max(1, endsAt - Clock.ms());
    boolean isRenewal = rpc.equals(Rpc.RENEW);
    if (isRenewal) reportRenewal();
    Link used = retainLink(scope);
    var attempt = new Attempt(Clock.ms(), isRenewal);
    var result = used.send(rpc, request, timeoutMs, token);
    try {
      var response = owner.liveness.await(this, request, result, timeoutMs, scope);
      if (response == null) throw FencepostException.unreachable(address + ": no response in " + timeoutMs + " ms.");
      reportResponse(used, attempt, "");
      policy.succeeded(at);
      return response;
    } catch (FencepostException error) {
      policy.failed(Clock.ms(), at, reasonOf(error));
      reportFailure(used, attempt, timeoutMs, error);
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
    var attempt = new Attempt(Clock.ms(), /* isRenewal= */ false);
    try {
      var response = scope.await(used.send(Rpc.VERIFY, request, timeoutMs, token), timeoutMs);
      if (response == null) throw FencepostException.unreachable(address + ": no response to a liveness check.");
      reportResponse(used, attempt, "");
      return response.header();
    } catch (FencepostException error) {
      reportFailure(used, attempt, timeoutMs, error);
      throw error;
    } finally {
      used.release();
    }
  }

  /** Returns the reason of a failure, as the policy names it. */
  static String reasonOf(FencepostException error) {
    boolean isFromNode = !error.is(FencepostException.UNREACHABLE, FencepostException.UNEXPECTED);
    return isFromNode ? error.code() : ConnectionPolicy.NO_RESPONSE;
  }

  /** Makes the error of a call with this token retryable, if its cause is temporary. */
  FencepostException classify(FencepostException error, String token) {
    // A call keeps the token with which it began, and a node ends it when that token is removed.
    if (error.is("UNAUTHENTICATED") && settings.replaceBearerToken(token)) {
      return FencepostException.unreachable(error.getMessage() + " The bearer token is being replaced.");
    }
    // Settings that have worked are not mistaken. A proxy responds with 404 until it has loaded its routes.
    if (error.is(FencepostException.UNEXPECTED) && policy.hasMetNode()) {
      return FencepostException.unreachable(error.getMessage() + " A proxy may be restarting.");
    }
    return error;
  }

  Link newLink() {
    // A large fleet tries one IP address after another, because slow nodes would get a handshake for each.
    boolean allAddresses = hasSilentAddress && !policy.isCrowded();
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
    if (used.respondedAt < 0 && Clock.ms() - used.openedAt >= Times.CONNECTION_SILENCE_MS) hasSilentAddress = true;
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
        policy.failed(Clock.ms(), at, ConnectionPolicy.NO_RESPONSE);
        throw error;
      }
    }
    link.retain();
    return link;
  }

  private synchronized void reportRenewal() {
    carryOut(policy.renewing(Clock.ms(), at, link != null && link.isConnecting()));
  }

  private synchronized void reportResponse(Link used, Attempt attempt, String code) {
    if (used == link) carryOut(policy.responded(Clock.ms(), at, attempt, code));
  }

  private synchronized void reportFailure(Link used, Attempt attempt, long timeoutMs, FencepostException error) {
    if (used != link) return;
    long now = Clock.ms();
    if (!reasonOf(error).equals(ConnectionPolicy.NO_RESPONSE)) {
      reportResponse(used, attempt, error.code());
    } else if (now - attempt.sentAtMs() >= timeoutMs) {
      carryOut(used.isConnecting() ? policy.stalled(now, at, attempt) : policy.timedOut(now, at, attempt));
    } else if (used.respondedAt < attempt.sentAtMs()) {
      // After a later response, only the attempt's own stream has failed.
      carryOut(policy.broke(now, at));
    }
  }

  private void carryOut(Reconnect action) {
    if (action != Reconnect.REPLACE || link == null) return;
    noteFailure(link);
    disconnect();
  }
}
