package dev.fencepost;

import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import io.grpc.NameResolverRegistry;
import io.grpc.Status;
import io.grpc.StatusOr;
import java.net.InetSocketAddress;
import java.net.URI;

/** Gives a channel the {@link Addresses} of its endpoint. gRPC's own resolver would add a second cache to the JVM's. */
final class Resolver extends NameResolver {
  private static final String SCHEME = "fencepost";

  static {
    // This registry belongs to the jar's own copy of gRPC.
    NameResolverRegistry.getDefaultRegistry().register(new Provider());
  }

  private final URI endpoint;
  private volatile Listener2 listener;

  private Resolver(String address) {
    endpoint = URI.create("//" + address);
    Checks.require(endpoint.getHost() != null, "Invalid DNS name: %s", address);
  }

  /** Returns the target of a channel to {@code host:port}. Until it has failed, gRPC resolves it as usual. */
  static String target(String address, boolean hasFailed) {
    // The address is the path of a URI, where the brackets of IPv6 need escapes.
    return (hasFailed ? SCHEME : "dns") + ":///" + address.replace("[", "%5B").replace("]", "%5D");
  }

  @Override
  public String getServiceAuthority() {
    return endpoint.getAuthority();
  }

  @Override
  public void start(Listener2 channel) {
    listener = channel;
    refresh();
  }

  @Override
  public void refresh() {
    Addresses.of(endpoint.getHost()).whenComplete((addresses, error) -> {
      var channel = listener;
      if (channel == null) return;
      if (error != null) {
        String problem = "Unable to resolve host " + endpoint.getHost();
        channel.onError(Status.UNAVAILABLE.withDescription(problem).withCause(error.getCause()));
        return;
      }
      var groups = addresses.stream()
          .map(address -> new EquivalentAddressGroup(new InetSocketAddress(address, endpoint.getPort())))
          .toList();
      channel.onResult(ResolutionResult.newBuilder().setAddressesOrError(StatusOr.fromValue(groups)).build());
    });
  }

  @Override
  public void shutdown() {
    listener = null;
  }

  private static final class Provider extends NameResolverProvider {
    @Override
    public NameResolver newNameResolver(URI target, Args args) {
      return new Resolver(target.getPath().substring(1));
    }

    @Override
    public String getDefaultScheme() {
      return SCHEME;
    }

    @Override
    protected boolean isAvailable() {
      return true;
    }

    @Override
    protected int priority() {
      return 0;
    }
  }
}
