package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.fencepost.v1.LeaseServiceGrpc;
import dev.fencepost.v1.OperationError;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ConnectivityState;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** One gRPC connection. Its callbacks run on the network thread, so they never block or call the user's code. */
final class Link {
  final String address;
  /** How many IP addresses of the name the connection skips. */
  final int turn;
  final long openedAt = Clock.ms();
  /** The time of the last message from the node, or -1. */
  volatile long respondedAt = -1;
  /** Whether a call has ended because the node or its proxy does not know the method. */
  volatile boolean unimplemented;
  private final ManagedChannel channel;
  /** Counts the calls in flight, and the owner until it gives the link up. */
  private final AtomicInteger users = new AtomicInteger(1);
  private Pipeline pipeline;
  private volatile boolean unaryOnly;

  static {
    GrpcLogs.install();
  }

  Link(String address, Settings settings, boolean allAddresses, int turn) {
    this(address, settings, allAddresses, turn, /* pings= */ true);
  }

  Link(String address, Settings settings, boolean allAddresses, int turn, boolean pings) {
    this.address = address;
    this.turn = turn;
    try {
      channel = settings.channel(address, allAddresses, turn, pings);
    } catch (IllegalArgumentException error) {
      // The TLS files were valid at the start, so they may be half replaced.
      throw FencepostException.unreachable(error.getMessage());
    }
  }

  void retain() {
    users.incrementAndGet();
  }

  void release() {
    if (users.decrementAndGet() == 0) channel.shutdownNow();
  }

  boolean isConnecting() {
    return channel.getState(false) == ConnectivityState.CONNECTING;
  }

  /** Reports once that the connection is ready, and once that it takes no more calls, as after a GOAWAY. */
  void followConnection(Runnable onReady, Runnable onDraining) {
    var state = channel.getState(false);
    if (state == ConnectivityState.READY) {
      onReady.run();
      channel.notifyWhenStateChanged(state, onDraining);
    } else if (state != ConnectivityState.SHUTDOWN) {
      channel.notifyWhenStateChanged(state, () -> followConnection(onReady, onDraining));
    }
  }

  /** Starts an attempt. The caller enforces the timeout, and cancels the future when it gives up. */
  <Q, R> CompletableFuture<Rpc.Response<R>> send(Rpc<Q, R> rpc, Q request, long timeoutMs, String token) {
    if (rpc.put() != null && !unaryOnly) {
      synchronized (this) {
        if (pipeline == null || !pipeline.accepts(token)) pipeline = new Pipeline(this, token);
        return pipeline.send(rpc, request, timeoutMs);
      }
    }
    var result = new CompletableFuture<Rpc.Response<R>>();
    var call = start(rpc.method(), CallOptions.DEFAULT.withDeadlineAfter(timeoutMs, MILLISECONDS), token,
        body -> result.complete(new Rpc.Response<>(body, rpc.header().apply(body))), result::completeExceptionally);
    call.request(1);
    call.sendMessage(request);
    call.halfClose();
    return result;
  }

  <Q, R> ClientCall<Q, R> start(
      MethodDescriptor<Q, R> method, CallOptions options, String token, Consumer<R> onMessage,
      Consumer<FencepostException> onEnd) {
    var headers = new Metadata();
    if (token != null) headers.put(key("authorization"), "Bearer " + token);
    // In a user's gRPC handler, the call would inherit the deadline and the cancellation of that handler's request.
    Context callers = Context.ROOT.attach();
    try {
      var call = channel.newCall(method, options);
      call.start(new ClientCall.Listener<>() {
        @Override
        public void onMessage(R message) {
          respondedAt = Clock.ms();
          onMessage.accept(message);
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
          onEnd.accept(error(method, status, trailers));
        }
      }, headers);
      return call;
    } finally {
      Context.ROOT.detach(callers);
    }
  }

  FencepostException error(OperationError error) {
    return new FencepostException(error.getReason(), describe(error.getMessage(), error.getReason()),
        error.getOutcomeUnknown(), error.getPermanent() ? 0 : error.getRetryDelayMs(), error.getRevision());
  }

  private FencepostException error(MethodDescriptor<?, ?> method, Status status, Metadata trailers) {
    String reason = trailers.get(key("fencepost-reason"));
    String text = Objects.requireNonNullElse(status.getDescription(), "the call ended");
    if (reason != null) {
      respondedAt = Clock.ms();
      boolean unknown = !"not-done".equals(trailers.get(key("fencepost-outcome")));
      boolean permanent = "true".equals(trailers.get(key("fencepost-permanent")));
      return new FencepostException(reason, describe(text, reason), unknown,
          permanent ? 0 : number(trailers, "retry-delay-ms"), number(trailers, "fencepost-revision"));
    }
    var code = status.getCode();
    if (code == Status.Code.UNIMPLEMENTED) unimplemented = true;
    if (code == Status.Code.UNIMPLEMENTED || code == Status.Code.PERMISSION_DENIED) {
      if (!method.equals(LeaseServiceGrpc.getPipelineMethod())) {
        return FencepostException.unexpected(describe("this is not the client port of a Fencepost node", code));
      }
      // Every release has Pipeline, but a proxy may forward only the methods on its list. The retry then uses them.
      unaryOnly = true;
      respondedAt = Clock.ms();
    }
    if (status.getCause() != null) text += ": " + status.getCause().getMessage();
    String advice = " Check that the node runs, that this is its clientAddress, and that the TLS settings match.";
    return FencepostException.unreachable(describe(text, code) + (respondedAt < 0 ? advice : ""));
  }

  private String describe(String text, Object code) {
    return address + ": " + text + " (" + code + ").";
  }

  private static long number(Metadata trailers, String name) {
    String text = trailers.get(key(name));
    return text != null && text.matches("\\d{1,18}") ? Long.parseLong(text) : 0;
  }

  private static Metadata.Key<String> key(String name) {
    return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
  }
}
