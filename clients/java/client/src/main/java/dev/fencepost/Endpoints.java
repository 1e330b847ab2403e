package dev.fencepost;

import dev.fencepost.v1.ResponseHeader;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;

/** The endpoints of one client. It keeps the client with one cluster. */
final class Endpoints {
  private static final ConnectionPolicy.Traits TRAITS = new ConnectionPolicy.Traits(/* redials= */ false);

  final ConnectionPolicy policy;
  final List<Endpoint> all;
  final Liveness liveness;
  private ResponseHeader latest = ResponseHeader.getDefaultInstance();
  private long seenRevision;

  Endpoints(Settings settings) {
    int count = settings.addresses.size();
    policy = new ConnectionPolicy(count, TRAITS, () -> ThreadLocalRandom.current().nextDouble());
    all = IntStream.range(0, count).mapToObj(at -> new Endpoint(at, settings, this)).toList();
    liveness = new Liveness(this);
  }

  Endpoint choose(Rpc<?, ?> rpc) {
    return all.get(policy.choose(Clock.ms(), rpc.equals(Rpc.RENEW)));
  }

  void close() {
    liveness.scope.close();
    all.forEach(Endpoint::disconnect);
  }

  /** Returns the highest revision in any response, or 0 before the first. */
  synchronized long seenRevision() {
    return seenRevision;
  }

  /** Records a header, or rejects one from another or a superseded cluster, whose tokens mean nothing here. */
  synchronized void learn(Endpoint endpoint, ResponseHeader header) {
    if (header.getIncarnation().isEmpty()) throw wrong(endpoint, "responded without the header of a Fencepost node.");
    endpoint.cluster = header.getCluster();
    rejectForeign(endpoint);
    if (!header.getIncarnation().equals(latest.getIncarnation()) && header.getRevision() < seenRevision) {
      throw wrong(endpoint, "belongs to an older incarnation. Stop that node, or remove it from the endpoints.");
    }
    latest = header;
    liveness.heard(endpoint, header);
    seenRevision = Math.max(seenRevision, header.getRevision());
  }

  synchronized boolean isOurs(Endpoint endpoint) {
    return endpoint.cluster.equals(latest.getCluster());
  }

  synchronized void rejectForeign(Endpoint endpoint) {
    String theirs = endpoint.cluster;
    String ours = latest.getCluster();
    if (!theirs.isEmpty() && !ours.isEmpty() && !theirs.equals(ours)) {
      throw wrong(endpoint, "is in cluster " + theirs + ", not in " + ours + ". List the nodes of only one cluster.");
    }
  }

  private FencepostException wrong(Endpoint endpoint, String problem) {
    policy.failed(Clock.ms(), endpoint.at, ConnectionPolicy.WRONG_CLUSTER);
    return FencepostException.unexpected(endpoint.address + " " + problem);
  }
}
