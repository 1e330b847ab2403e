package dev.fencepost;

import dev.fencepost.v1.ResponseHeader;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/** Chooses the endpoint of each attempt, and keeps the client with one cluster. */
final class Endpoints {
  final List<Endpoint> all;
  final Liveness liveness;
  private Endpoint preferred;
  private ResponseHeader latest = ResponseHeader.getDefaultInstance();
  private long seenRevision;

  Endpoints(Settings settings) {
    all = settings.addresses.stream().map(address -> new Endpoint(address, settings, this)).toList();
    liveness = new Liveness(this);
    preferred = all.get(ThreadLocalRandom.current().nextInt(all.size()));
  }

  /** Prefers the leader, then an endpoint that may be the leader, then the one that was used last. */
  synchronized Endpoint choose() {
    long now = Clock.ms();
    String leader = latest.getLeaderId();
    boolean follows = !liveness.isCrowded();
    // After a failure, the other nodes share the handshakes of a large fleet.
    var order = follows ? all : new ArrayList<>(all);
    if (!follows) Collections.shuffle(order);
    preferred = Collections.min(order, Comparator.comparingLong((Endpoint each) -> Math.max(each.avoidUntil, now))
        .thenComparing(each -> follows && !each.header.getNodeId().equals(leader))
        .thenComparing(each -> follows && !each.header.getNodeId().isEmpty())
        .thenComparing(each -> each != preferred));
    return preferred;
  }

  /** Chooses at random, but prefers an endpoint that is not avoided, and then one that is not the known leader. */
  synchronized Endpoint chooseFollower() {
    long now = Clock.ms();
    String leader = latest.getLeaderId();
    var order = new ArrayList<>(all);
    Collections.shuffle(order);
    return Collections.min(order, Comparator.comparing((Endpoint each) -> each.avoidUntil > now)
        .thenComparing(each -> !leader.isEmpty() && each.header.getNodeId().equals(leader)));
  }

  void close() {
    liveness.scope.close();
    all.forEach(Endpoint::disconnect);
  }

  boolean areAllAvoided() {
    return all.stream().allMatch(each -> each.avoidUntil > Clock.ms());
  }

  /** Returns the highest revision in any response, or 0 before the first. */
  synchronized long seenRevision() {
    return seenRevision;
  }

  /** Records a header, or rejects one from another or a superseded cluster, whose tokens mean nothing here. */
  synchronized void learn(Endpoint endpoint, ResponseHeader header) {
    if (header.getIncarnation().isEmpty()) throw wrong(endpoint, "responded without the header of a Fencepost node.");
    endpoint.header = header;
    rejectForeign(endpoint);
    if (!header.getIncarnation().equals(latest.getIncarnation()) && header.getRevision() < seenRevision) {
      throw wrong(endpoint, "belongs to an older incarnation. Stop that node, or remove it from the endpoints.");
    }
    latest = header;
    liveness.heard(endpoint, header);
    seenRevision = Math.max(seenRevision, header.getRevision());
  }

  synchronized boolean isOurs(Endpoint endpoint) {
    return endpoint.header.getCluster().equals(latest.getCluster());
  }

  synchronized void rejectForeign(Endpoint endpoint) {
    String theirs = endpoint.header.getCluster();
    String ours = latest.getCluster();
    if (!theirs.isEmpty() && !ours.isEmpty() && !theirs.equals(ours)) {
      throw wrong(endpoint, "is in cluster " + theirs + ", not in " + ours + ". List the nodes of only one cluster.");
    }
  }

  private static FencepostException wrong(Endpoint endpoint, String problem) {
    endpoint.avoid(Times.AVOID_WRONG_CLUSTER_MS);
    return FencepostException.unexpected(endpoint.address + " " + problem);
  }
}
