import dev.fencepost.v1.AcquireRequest;
import dev.fencepost.v1.AcquireResponse;
import dev.fencepost.v1.LeaseRef;
import dev.fencepost.v1.ReleaseRequest;
import dev.fencepost.v1.RenewRequest;
import dev.fencepost.v1.RenewResult;
import dev.fencepost.v1.WithdrawRequest;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.UUID;

/** A Fencepost lease that follows the five rules in lease.proto. A thread renews it until it is closed. */
final class Lease implements AutoCloseable {
  /** The lease was not granted within the wait, or the request is invalid. The message says which. */
  static final class NotGrantedException extends Exception {
    NotGrantedException(String why) {
      super(why);
    }
  }

  private static final long PAUSE_MS = 100;
  /** How long after the end of its wait an acquire is still retried if no node responds. */
  private static final long PATIENCE_MS = 10_000;

  // Send these four fields to the resource (rule 5). They never change (rule 4).
  final String domain;
  final long token;
  final String issuer;
  final String incarnation;

  private final Nodes nodes;
  private final LeaseRef ref;
  private final Thread renewer = new Thread(this::renew, "lease-renewer");
  /** The time just before the last confirmed call was sent. */
  private Moment confirmed;
  private int ttlMs;
  private boolean over;

  private Lease(Nodes nodes, AcquireResponse answer, Moment sent) {
    this.nodes = nodes;
    domain = answer.getGranted().getDomain();
    token = answer.getGranted().getToken();
    issuer = "fencepost:" + answer.getHeader().getCluster();
    incarnation = answer.getHeader().getIncarnation();
    ref = LeaseRef.newBuilder().setDomain(domain).setToken(token).build();
    confirmed = sent;
    ttlMs = answer.getGranted().getTtlMs();
  }

  /**
   * Acquires the lease, and waits in the domain's queue if necessary.
   *
   * @param endpoints host:port of every node
   * @param ttlMs 3 000 or more
   * @param waitMs how long to stay in the domain's queue
   */
  static Lease acquire(List<String> endpoints, String domain, int ttlMs, int waitMs)
      throws NotGrantedException, InterruptedException {
    var request = AcquireRequest.newBuilder()
        .setDomain(domain)
        .setRequestId(UUID.randomUUID().toString())
        .setHolder(ManagementFactory.getRuntimeMXBean().getName())
        .setTtlMs(ttlMs)
        .setWaitMs(waitMs);
    var nodes = new Nodes(endpoints, ttlMs);
    try {
      var lease = awaitGrant(nodes, request);
      lease.renewer.setDaemon(true);
      lease.renewer.start();
      return lease;
    } catch (Exception error) {
      // A call without a response may have been granted (rule 3). If the withdrawal fails too, that lease expires.
      var withdraw = WithdrawRequest.newBuilder().setDomain(domain).setRequestId(request.getRequestId()).build();
      for (int tried = 0; tried < endpoints.size(); tried++) {
        try {
          nodes.call(stub -> stub.withdraw(withdraw));
          break;
        } catch (StatusRuntimeException another) {
          error.addSuppressed(another);
        }
      }
      nodes.close();
      throw error;
    }
  }

  private static Lease awaitGrant(Nodes nodes, AcquireRequest.Builder request)
      throws NotGrantedException, InterruptedException {
    var began = Moment.now();
    var lastError = "none";
    while (began.elapsedMs() < request.getWaitMs() + PATIENCE_MS) {
      var sent = Moment.now(); // Rule 1: read the clock before the call.
      try {
        var answer = nodes.call(stub -> stub.acquire(request.build()));
        switch (answer.getOutcomeCase()) {
          case GRANTED -> {
            // If the grant is already due for renewal, repeat the call, which renews it.
            if (sent.elapsedMs() < answer.getGranted().getTtlMs() / 3) return new Lease(nodes, answer, sent);
          }
          case QUEUED -> {}
          // That request has ended, and no work began under it.
          case ENDED -> request.setRequestId(UUID.randomUUID().toString());
          default -> throw new NotGrantedException(answer.getNotGranted().getReason().name());
        }
      } catch (StatusRuntimeException error) {
        lastError = error.getMessage();
        var delayMs = trailer(error, "retry-delay-ms");
        if (delayMs == null && trailer(error, "fencepost-reason") != null) throw new NotGrantedException(lastError);
        Thread.sleep(delayMs == null ? PAUSE_MS : Long.parseLong(delayMs)); // Rule 3: retry with the same request_id.
      }
    }
    throw new NotGrantedException("the time is over; last error: " + lastError);
  }

  private static String trailer(StatusRuntimeException error, String name) {
    var trailers = error.getTrailers();
    return trailers == null ? null : trailers.get(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER));
  }

  /** Reads the clocks and returns whether work may continue. Once false, it stays false. */
  synchronized boolean isHeld() {
    over |= !beforeDeadline();
    return !over;
  }

  private boolean beforeDeadline() {
    return confirmed.elapsedMs() < ttlMs * 0.99 - 50; // rule 1
  }

  private void renew() {
    var request = RenewRequest.newBuilder().addLeases(ref).build();
    try {
      // Sleep in short steps, because a sleep does not count the time of a suspend.
      for (; isHeld(); Thread.sleep(PAUSE_MS)) {
        if (confirmed.elapsedMs() < ttlMs / 3) continue;
        var sent = Moment.now();
        try {
          accept(nodes.call(stub -> stub.renew(request)).getResults(0), sent);
        } catch (StatusRuntimeException error) {
          // Rule 2: an error does not lose the lease. The next iteration tries the next node.
        }
      }
    } catch (InterruptedException stopped) {
      // Without renewals, the lease is lost at its safe deadline.
    }
  }

  private synchronized void accept(RenewResult result, Moment sent) {
    if (result.hasLive() && isHeld()) { // Rule 1: a late response does not revive the lease.
      confirmed = sent;
      ttlMs = result.getLive().getTtlMs();
    } else {
      over = true;
    }
  }

  /** Releases the lease. If no node responds, it retries until the safe deadline and then lets the lease expire. */
  @Override
  public void close() {
    synchronized (this) {
      over = true;
    }
    try (nodes) {
      renewer.join();
      while (beforeDeadline()) {
        try {
          nodes.call(stub -> stub.release(ReleaseRequest.newBuilder().setLease(ref).build()));
          return;
        } catch (StatusRuntimeException error) {
          Thread.sleep(PAUSE_MS);
        }
      }
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
    }
  }
}
