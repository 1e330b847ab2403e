package dev.fencepost;

import dev.fencepost.v1.LeaseServiceGrpc;
import dev.fencepost.v1.Operation;
import dev.fencepost.v1.OperationResult;
import dev.fencepost.v1.PipelineRequest;
import dev.fencepost.v1.PipelineResponse;
import dev.fencepost.v1.ResponseHeader;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * The client side of one Pipeline stream. Operations that start together share a message. A retired stream takes no
 * more operations, and ends after its last one.
 */
final class Pipeline {
  /** A node's limit on the waiting acquires of a stream. */
  private static final int MAX_OPEN = 10_000;
  private static final int MAX_BATCH = 1_000;
  private static final int BATCH_BYTES = 256 * 1024;
  private static final int MAX_YIELDS = 8;

  private record Open<R>(CompletableFuture<Rpc.Response<R>> result, Function<OperationResult, R> take, long endsAt) {
    void complete(OperationResult operation, ResponseHeader header) {
      result.complete(new Rpc.Response<>(take.apply(operation), header));
    }
  }

  private final Link link;
  private final String token;
  private final Map<Integer, Open<?>> open = new HashMap<>();
  private final Queue<Operation.Builder> outbox = new ArrayDeque<>();
  private final ClientCall<PipelineRequest, PipelineResponse> call;
  /** A call is not thread-safe. The state has another lock, so that the network thread never waits for a write. */
  private final Object writing = new Object();
  private int lastId;
  private boolean responded;
  private boolean retired;
  private FencepostException failure;

  Pipeline(Link link, String token) {
    this.link = link;
    this.token = token;
    call = link.start(LeaseServiceGrpc.getPipelineMethod(), CallOptions.DEFAULT, token, this::receive, this::fail);
    call.request(Integer.MAX_VALUE);
  }

  /** Retires the stream unless it can take another operation. A stream keeps the identity of its start. */
  synchronized boolean accepts(String currentToken) {
    retired |= !Objects.equals(token, currentToken) || open.size() >= MAX_OPEN || lastId == Integer.MAX_VALUE;
    endIfUnused();
    return !retired;
  }

  synchronized <Q, R> CompletableFuture<Rpc.Response<R>> send(Rpc<Q, R> rpc, Q request, long timeoutMs) {
    if (failure != null) return CompletableFuture.failedFuture(failure);
    int id = ++lastId;
    // Each caller waits for its result, so the node need not order the operations of a domain.
    var operation = Operation.newBuilder().setId(id).setUnordered(true);
    rpc.put().accept(operation, request);
    var result = new CompletableFuture<Rpc.Response<R>>();
    open.put(id, new Open<>(result, rpc.take(), Clock.ms() + timeoutMs));
    result.whenComplete((response, error) -> forget(id));
    if (outbox.isEmpty()) Task.POOL.execute(this::flush);
    outbox.add(operation);
    return result;
  }

  private void flush() {
    awaitOtherCallers();
    synchronized (writing) {
      for (var batch = nextBatch(); batch.getOperationsCount() > 0; batch = nextBatch()) call.sendMessage(batch);
    }
  }

  /**
   * Yields while the outbox grows. The system runs a woken thread first, so callers that got their results together have
   * not added their next operations yet. Only the size of a batch depends on the scheduler.
   */
  @SuppressWarnings("ThreadPriorityCheck")
  private void awaitOtherCallers() {
    for (int yields = 0, queued = 0; yields < MAX_YIELDS; yields++) {
      synchronized (this) {
        if (open.size() < 2 || outbox.size() == queued) return;
        queued = outbox.size();
      }
      Thread.yield();
    }
  }

  private synchronized PipelineRequest nextBatch() {
    var batch = PipelineRequest.newBuilder();
    int bytes = 0;
    while (!outbox.isEmpty() && bytes < BATCH_BYTES && batch.getOperationsCount() < MAX_BATCH) {
      var next = outbox.remove();
      var caller = open.get(next.getId());
      if (caller == null) continue;
      var operation = next.setTimeoutMs((int) Math.max(1, caller.endsAt() - Clock.ms())).build();
      batch.addOperations(operation);
      bytes += operation.getSerializedSize();
    }
    return batch.build();
  }

  /** The callers wake up without the lock, which each of them needs for its next operation. */
  private void receive(PipelineResponse message) {
    for (var result : message.getResultsList()) {
      var caller = callerOf(result);
      if (caller == null) continue;
      if (result.hasError()) caller.result().completeExceptionally(link.error(result.getError()));
      else caller.complete(result, message.getHeader());
    }
  }

  private synchronized Open<?> callerOf(OperationResult result) {
    responded = true;
    return open.get(result.getId());
  }

  private synchronized void fail(FencepostException error) {
    retired = true;
    // A status describes the stream. Only the denial of a new stream shows that none of its operations has run.
    failure = error.withOutcome(responded || !error.is("UNAUTHENTICATED", "PERMISSION_DENIED"));
    for (var caller : List.copyOf(open.values())) caller.result().completeExceptionally(failure);
  }

  private synchronized void forget(int id) {
    // After a timeout, a proxy may have tied the stream to a node that hangs.
    retired |= Clock.ms() >= open.remove(id).endsAt();
    endIfUnused();
  }

  private void endIfUnused() {
    if (!retired || !open.isEmpty() || failure != null) return;
    failure = FencepostException.unreachable(link.address + ": the stream was replaced.");
    Task.POOL.execute(() -> {
      synchronized (writing) {
        call.cancel("replaced", null);
      }
    });
  }
}
