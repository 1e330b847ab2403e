package dev.fencepost;

import dev.fencepost.v1.Event;
import dev.fencepost.v1.LeaseServiceGrpc;
import dev.fencepost.v1.WatchRequest;
import dev.fencepost.v1.WatchResponse;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * The changes under a prefix, each once and in order. After a failure the watch resumes on another node. One thread
 * reads it, and any thread may close it.
 */
@NullMarked
public final class Watch implements AutoCloseable {
  /**
   * The changes since the previous observation, oldest first.
   *
   * @param revision all changes up to this revision have been reported
   */
  public record Observation(long revision, List<Change> changes) {}

  private final Settings settings;
  private final Endpoints endpoints;
  private final String prefix;
  private final Consumer<Watch> onClose;
  private final Scope scope = new Scope();
  private @Nullable Reader reader;
  private int turn;
  /** The first revision that is not complete, or 0 for the present. */
  private long next;
  private @Nullable String incarnation;
  private @Nullable Observation first;

  Watch(Settings settings, Endpoints endpoints, String prefix, long from, Consumer<Watch> onClose) {
    this.settings = settings;
    this.endpoints = endpoints;
    this.prefix = prefix;
    this.onClose = onClose;
    next = from;
    turn = endpoints.policy.choose(Clock.ms(), /* isRenewal= */ false);
  }

  /**
   * Waits for the next observation. An idle watch reports an empty one at its start and at least every 10 s.
   *
   * @throws FencepostException with the code COMPACTED if no node has the changes any more, so that the caller must
   *     list again; with CLOSED after a close; or if no node has served the watch for the call timeout
   */
  public Observation next() throws InterruptedException {
    scope.requireOpen();
    var observation = first == null ? read() : first;
    first = null;
    return observation;
  }

  /** Ends the watch, and a pending {@link #next}. */
  @Override
  public void close() {
    scope.close();
    disconnect();
    onClose.accept(this);
  }

  void start() throws InterruptedException {
    first = read();
  }

  private Observation read() throws InterruptedException {
    int count = endpoints.all.size();
    long givesUpAt = Long.MAX_VALUE;
    FencepostException compacted = null;
    int wrongInARow = 0;
    for (int failures = 0; ; failures++) {
      int rounds = failures / count + 1;
      try {
        var current = connect();
        // Each attempt costs a handshake.
        long firstMessageMs = endpoints.policy.isCrowded() ? Times.CROWDED_SILENCE_MS : Times.WATCH_FIRST_MESSAGE_MS;
        return advance(current, current.take(Math.min(rounds * firstMessageMs, Times.WATCH_SILENCE_MS)));
      } catch (InterruptedException error) {
        disconnect();
        throw error;
      } catch (FencepostException error) {
        disconnect();
        if (error.is("COMPACTED")) compacted = error;
        else if (!error.isRetryable() && !error.is(FencepostException.UNEXPECTED)) throw error;
        wrongInARow = error.is(FencepostException.UNEXPECTED) ? wrongInARow + 1 : 0;
        if (wrongInARow == count && endpoints.seenRevision() == 0) throw error;
        // Every endpoint is tried first. A restarted node may have lost changes that another node still retains.
        if (compacted != null && failures >= count) throw compacted;
        givesUpAt = Math.min(givesUpAt, Clock.ms() + settings.callTimeoutMs);
        if (Clock.ms() >= givesUpAt) throw error;
        // All watches of a node end together. Most of the call timeout is left for the attempts.
        long spreadMs = Math.min(endpoints.policy.spreadMs(), Times.MAX_WATCH_SPREAD_MS);
        if (failures == 0) scope.spread(Math.min(spreadMs, settings.callTimeoutMs / 4));
        scope.pause(Math.min(rounds * Times.WATCH_PAUSE_MS, Times.MAX_WATCH_PAUSE_MS));
      }
    }
  }

  private Observation advance(Reader source, WatchResponse message) {
    var header = message.getHeader();
    endpoints.learn(source.endpoint, header);
    // A newer incarnation has no record of how the old leases ended.
    if (message.hasCompacted() || (incarnation != null && !incarnation.equals(header.getIncarnation()))) {
      String text = "The changes from revision " + next + " are gone. Start a new watch, and list the prefix again.";
      throw new FencepostException("COMPACTED", text, false, 0, 0);
    }
    var events = message.getEvents().getEventsList();
    if (header.getRevision() < next - 1 || events.stream().anyMatch(event -> event.getRevision() < next)) {
      throw FencepostException.unexpected(source.endpoint.address + " reported changes out of order.");
    }
    incarnation = header.getIncarnation();
    next = header.getRevision() + 1;
    source.parts.addAll(events);
    List<Change> changes = new ArrayList<>();
    while (!source.parts.isEmpty() && source.parts.element().getRevision() < next) {
      Views.change(source.parts.remove()).ifPresent(changes::add);
    }
    return new Observation(header.getRevision(), List.copyOf(changes));
  }

  private Reader connect() throws InterruptedException {
    synchronized (this) {
      scope.requireOpen();
      if (reader != null) return reader;
    }
    return open(settings.awaitBearerToken(Times.FIRST_ATTEMPT_MS, scope));
  }

  private synchronized Reader open(String token) {
    scope.requireOpen();
    reader = new Reader(endpoints.all.get(Math.floorMod(turn++, endpoints.all.size())), token);
    return reader;
  }

  private synchronized void disconnect() {
    if (reader != null) reader.link.release();
    reader = null;
  }

  /** One Watch call. It has its own connection, because unread messages would delay the renewals. */
  private final class Reader {
    final Endpoint endpoint;
    final Link link;
    /** The events of a revision that continues in the next message. Another reader requests them again. */
    final Queue<Event> parts = new ArrayDeque<>();
    private final String token;
    private final WatchRequest request = WatchRequest.newBuilder().setPrefix(prefix).setStartRevision(next).build();
    private final ClientCall<WatchRequest, WatchResponse> call;
    private volatile CompletableFuture<WatchResponse> wanted = new CompletableFuture<>();
    private volatile @Nullable FencepostException end;

    Reader(Endpoint endpoint, String token) {
      this.token = token;
      this.endpoint = endpoint;
      link = endpoint.newLink();
      call = link.start(LeaseServiceGrpc.getWatchMethod(), CallOptions.DEFAULT, token,
          message -> wanted.complete(message), this::onEnd);
      call.sendMessage(request);
      call.halfClose();
    }

    /** Requests one message at a time, so that a slow reader buffers nothing. */
    WatchResponse take(long firstTimeoutMs) throws InterruptedException {
      wanted = new CompletableFuture<>();
      try {
        if (end != null) throw end;
        call.request(1);
        long timeoutMs = link.respondedAt < 0 ? firstTimeoutMs : Times.WATCH_SILENCE_MS;
        var message = endpoints.liveness.await(endpoint, request, wanted, timeoutMs, scope);
        if (message == null) throw FencepostException.unreachable(endpoint.address + ": the watch is silent.");
        return message;
      } catch (FencepostException error) {
        endpoint.noteFailure(link);
        throw endpoint.classify(error, token);
      }
    }

    private void onEnd(FencepostException error) {
      end = error;
      wanted.completeExceptionally(error);
    }
  }
}
