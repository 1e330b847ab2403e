package dev.fencepost;

import dev.fencepost.shaded.v1.AcquireRequest;
import dev.fencepost.shaded.v1.AcquireResponse;
import dev.fencepost.shaded.v1.GetRequest;
import dev.fencepost.shaded.v1.GetResponse;
import dev.fencepost.shaded.v1.LeaseServiceGrpc;
import dev.fencepost.shaded.v1.LifelineRequest;
import dev.fencepost.shaded.v1.LifelineResponse;
import dev.fencepost.shaded.v1.Live;
import dev.fencepost.shaded.v1.PipelineRequest;
import dev.fencepost.shaded.v1.PipelineResponse;
import dev.fencepost.shaded.v1.ReleaseRequest;
import dev.fencepost.shaded.v1.ReleaseResponse;
import dev.fencepost.shaded.v1.RenewRequest;
import dev.fencepost.shaded.v1.RenewResponse;
import dev.fencepost.shaded.v1.RenewResult;
import dev.fencepost.shaded.v1.ResponseHeader;
import dev.fencepost.shaded.v1.WatchRequest;
import dev.fencepost.shaded.v1.WatchResponse;
import dev.fencepost.shaded.v1.WithdrawRequest;
import dev.fencepost.shaded.v1.WithdrawResponse;
import dev.fencepost.shaded.io.grpc.InsecureServerCredentials;
import dev.fencepost.shaded.io.grpc.Metadata;
import dev.fencepost.shaded.io.grpc.Server;
import dev.fencepost.shaded.io.grpc.ServerCredentials;
import dev.fencepost.shaded.io.grpc.Status;
import dev.fencepost.shaded.io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import dev.fencepost.shaded.io.grpc.stub.ServerCallStreamObserver;
import dev.fencepost.shaded.io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** A node for situations that are rare in a real cluster. It has no pipeline by default, like some proxies. */
final class ScriptedNode extends LeaseServiceGrpc.LeaseServiceImplBase implements AutoCloseable {
  record OpenLifeline(LifelineRequest request, ServerCallStreamObserver<LifelineResponse> out) {}

  final BlockingQueue<OpenLifeline> lifelines = new LinkedBlockingQueue<>();
  final List<AcquireRequest> acquires = new CopyOnWriteArrayList<>();
  final BlockingQueue<String> withdrawals = new LinkedBlockingQueue<>();
  final BlockingQueue<Long> watchedFrom = new LinkedBlockingQueue<>();
  final BlockingQueue<StreamObserver<WatchResponse>> watchers = new LinkedBlockingQueue<>();
  final AtomicInteger streams = new AtomicInteger();
  volatile boolean hasPipeline;
  volatile ResponseHeader header = header("test", "first", 100);
  volatile Consumer<AcquireRequest> onAcquire = request -> {};
  volatile Consumer<AcquireResponse.Builder> editGrant = response -> {};
  volatile Consumer<RenewRequest> onRenew = request -> {};
  private final Server server;

  ScriptedNode() throws IOException {
    this(InsecureServerCredentials.create());
  }

  ScriptedNode(ServerCredentials credentials) throws IOException {
    var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    server = NettyServerBuilder.forAddress(address, credentials).addService(this).build().start();
  }

  static ResponseHeader header(String cluster, String incarnation, long revision) {
    return ResponseHeader.newBuilder().setCluster(cluster).setIncarnation(incarnation).setRevision(revision).build();
  }

  static RuntimeException error(String reason) {
    var trailers = new Metadata();
    Map.of("fencepost-reason", reason, "fencepost-revision", "777")
        .forEach((key, value) -> trailers.put(Metadata.Key.of(key, Metadata.ASCII_STRING_MARSHALLER), value));
    return Status.FAILED_PRECONDITION.asRuntimeException(trailers);
  }

  String address() {
    return "127.0.0.1:" + server.getPort();
  }

  @Override
  public void get(GetRequest request, StreamObserver<GetResponse> out) {
    respond(out, () -> GetResponse.newBuilder().setHeader(header).build());
  }

  @Override
  public void acquire(AcquireRequest request, StreamObserver<AcquireResponse> out) {
    acquires.add(request);
    respond(out, () -> grant(request));
  }

  @Override
  public void renew(RenewRequest request, StreamObserver<RenewResponse> out) {
    respond(out, () -> {
      onRenew.accept(request);
      var live = RenewResult.newBuilder().setLive(Live.getDefaultInstance()).build();
      var results = Collections.nCopies(request.getLeasesCount(), live);
      return RenewResponse.newBuilder().setHeader(header).addAllResults(results).build();
    });
  }

  @Override
  public void release(ReleaseRequest request, StreamObserver<ReleaseResponse> out) {
    respond(out, () -> ReleaseResponse.newBuilder().setHeader(header).build());
  }

  @Override
  public void withdraw(WithdrawRequest request, StreamObserver<WithdrawResponse> out) {
    withdrawals.add(request.getRequestId());
    respond(out, () -> WithdrawResponse.newBuilder().setHeader(header).build());
  }

  @Override
  public void lifeline(LifelineRequest request, StreamObserver<LifelineResponse> out) {
    out.onNext(LifelineResponse.newBuilder().setHeader(header).build());
    lifelines.add(new OpenLifeline(request, (ServerCallStreamObserver<LifelineResponse>) out));
  }

  @Override
  public void watch(WatchRequest request, StreamObserver<WatchResponse> out) {
    watchedFrom.add(request.getStartRevision());
    watchers.add(out);
  }

  @Override
  public StreamObserver<PipelineRequest> pipeline(StreamObserver<PipelineResponse> out) {
    if (!hasPipeline) return super.pipeline(out);
    streams.incrementAndGet();
    return new StreamObserver<>() {
      @Override
      public void onNext(PipelineRequest request) {
        var response = PipelineResponse.newBuilder().setHeader(header);
        for (var operation : request.getOperationsList()) {
          var result = response.addResultsBuilder().setId(operation.getId());
          if (operation.hasAcquire()) result.setAcquire(grant(operation.getAcquire()));
          else result.setRelease(ReleaseResponse.getDefaultInstance());
        }
        out.onNext(response.build());
      }

      @Override
      public void onError(Throwable error) {}

      @Override
      public void onCompleted() {}
    };
  }

  @Override
  public void close() {
    server.shutdownNow();
  }

  /** Ignores every option but the TTL. */
  private AcquireResponse grant(AcquireRequest request) {
    onAcquire.accept(request);
    var response = AcquireResponse.newBuilder().setHeader(header).setRequestId(request.getRequestId());
    response.getGrantedBuilder().setDomain(request.getDomain()).setToken(1).setTtlMs(request.getTtlMs());
    editGrant.accept(response);
    return response.build();
  }

  private static <R> void respond(StreamObserver<R> out, Supplier<R> response) {
    try {
      out.onNext(response.get());
      out.onCompleted();
    } catch (RuntimeException error) {
      out.onError(error);
    }
  }
}
