import dev.fencepost.v1.LeaseServiceGrpc;
import dev.fencepost.v1.LeaseServiceGrpc.LeaseServiceBlockingStub;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** Calls one node, and switches to the next after an error. Not thread-safe. */
final class Nodes implements AutoCloseable {
  private final List<String> endpoints;
  private final long timeoutMs;
  private int current;
  private ManagedChannel channel;

  Nodes(List<String> endpoints, int ttlMs) {
    this.endpoints = List.copyOf(endpoints);
    // A node can hang while it stays connected. A short timeout leaves time to try the others before the lease
    // expires, or before a waiter loses its queue position after 5 s.
    timeoutMs = Math.min(ttlMs / 6, 2_000);
    channel = connect();
  }

  /** Makes one attempt. Throws {@link StatusRuntimeException}. */
  <T> T call(Function<LeaseServiceBlockingStub, T> method) {
    var stub = LeaseServiceGrpc.newBlockingStub(channel);
    try {
      return method.apply(stub.withDeadlineAfter(timeoutMs, TimeUnit.MILLISECONDS));
    } catch (StatusRuntimeException error) {
      close();
      current = (current + 1) % endpoints.size();
      channel = connect();
      throw error;
    }
  }

  private ManagedChannel connect() {
    return Grpc.newChannelBuilder("dns:///" + endpoints.get(current), InsecureChannelCredentials.create()).build();
  }

  @Override
  public void close() {
    channel.shutdownNow();
  }
}
