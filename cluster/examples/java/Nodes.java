import dev.fencepost.v1.LeaseServiceGrpc;
import dev.fencepost.v1.LeaseServiceGrpc.LeaseServiceBlockingStub;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** Talks to one node, and after an error to the next. For one thread at a time. */
final class Nodes implements AutoCloseable {
  private final List<String> endpoints;
  private final long timeoutMs;
  private int current;
  private ManagedChannel channel;

  Nodes(List<String> endpoints, int ttlMs) {
    this.endpoints = List.copyOf(endpoints);
    // A node can be silent without being gone: leave time to ask the others before the lease runs out, or the 5 s
    // for which a place in the queue is kept.
    timeoutMs = Math.min(ttlMs / 6, 2_000);
    channel = connect();
  }

  /** One attempt. Throws {@link StatusRuntimeException}. */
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
