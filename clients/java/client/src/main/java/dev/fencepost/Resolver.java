package dev.fencepost;

import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import io.grpc.NameResolverRegistry;
import io.grpc.Status;
import io.grpc.StatusOr;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;

/** Gives a channel the {@link Addresses} of its endpoint. gRPC's own resolver would add a second cache to the JVM's. */
final class Resolver extends NameResolver {
  private static final String SCHEME = "fencepost";

  static {
    // This registry belongs to the jar's own copy of gRPC.
    NameResolverRegistry.getDefaultRegistry().register(new Provider());
  }

  private final URI endpoint;
  private final int turn;
  private volatile Listener2 listener;

  private Resolver(String address, int turn) {
    this.turn = turn;
    endpoint = URI.create("//" + address);
    Checks.require(endpoint.getHost() != null, "Invalid DNS name: %s", address);
  }

  /** Returns the target for {@code host:port} that skips one address for each turn. gRPC resolves turn 0 as usual. */
  static String target(String address, int turn) {
    String prefix = turn == 0 ? "dns:///" : SCHEME + ":///" + turn + "/";
    // The address is the path of a URI, where the brackets of IPv6 need escapes.
    return prefix + address.replace("[", "%5B").replace("]", "%5D");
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
      // A name server may change the order with each response.
      var inTurn = new ArrayList<>(addresses);
      inTurn.sort(Comparator.comparing(InetAddress::getHostAddress));
      Collections.rotate(inTurn, -turn);
      var groups = inTurn.stream()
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
      String[] turnAndAddress = target.getPath().substring(1).split("/", 2);
      return new Resolver(turnAndAddress[1], Integer.parseInt(turnAndAddress[0]));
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
