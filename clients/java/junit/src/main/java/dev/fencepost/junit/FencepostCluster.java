package dev.fencepost.junit;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import dev.fencepost.FencepostClient;
import dev.fencepost.Grant;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Instant;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Runs a temporary cluster for JUnit. With {@code @RegisterExtension}, a static field gives the class one
 * cluster, and an instance field gives each test its own. The nodes are n1, n2 and so on. A method throws an
 * {@link IllegalStateException} if its command fails.
 */
@NullMarked
public final class FencepostCluster
    implements BeforeAllCallback, AfterAllCallback, BeforeEachCallback, AfterEachCallback {
  /** The owner is the class or test that started the cluster. Its nested classes and tests share the cluster. */
  private record Running(String owner, Control control, String endpoints, FencepostClient client) {}

  private static final Map<Integer, FencepostCluster> SHARED = new ConcurrentHashMap<>();

  private final int nodes;
  private volatile @Nullable Running running;

  /** Describes a cluster of three nodes. */
  public FencepostCluster() {
    this(3);
  }

  /** Describes a cluster of 1, 3 or 5 nodes. */
  public FencepostCluster(int nodes) {
    if (!Set.of(1, 3, 5).contains(nodes)) throw new IllegalArgumentException("nodes must be 1, 3 or 5, not " + nodes);
    this.nodes = nodes;
  }

  /**
   * Returns this JVM's cluster of 1, 3 or 5 nodes, which the first call starts. The cluster stops when the JVM has
   * exited, so it outlasts Spring's cached test contexts. Leases and faults carry over from one test to the next.
   */
  public static FencepostCluster shared(int nodes) {
    return SHARED.computeIfAbsent(nodes, size -> {
      var cluster = new FencepostCluster(size);
      try {
        cluster.start("the JVM");
      } catch (IOException error) {
        throw new UncheckedIOException(error);
      }
      return cluster;
    });
  }

  /** Returns the comma-separated addresses for a client. */
  public String endpoints() {
    return running().endpoints();
  }

  /** Returns a client that is closed with the cluster. */
  public FencepostClient client() {
    return running().client();
  }

  /** Waits for a leader that a majority follows, and returns its id. */
  public String leader() {
    return send(Map.of("op", "leader")).get("node").getAsString();
  }

  /** Kills the leader, and returns its id. */
  public String killLeader() {
    return send(Map.of("op", "killLeader")).get("node").getAsString();
  }

  /** Kills a node. */
  public void kill(String node) {
    send(Map.of("op", "kill", "node", node));
  }

  /** Starts a node again on its data and ports. Kills it first if it still runs. */
  public void restart(String node) {
    send(Map.of("op", "restart", "node", node));
  }

  /** Pauses a node's process. */
  public void pause(String node) {
    send(Map.of("op", "pause", "node", node));
  }

  /** Resumes a paused node. */
  public void resume(String node) {
    send(Map.of("op", "resume", "node", node));
  }

  /** Separates these nodes from the others. Clients still reach every node. */
  public void partition(String... separated) {
    send(Map.of("op", "partition", "nodes", separated));
  }

  /** Ends the partition. */
  public void heal() {
    send(Map.of("op", "heal"));
  }

  /** Ends the lease of a domain, slot or shard by force, and the next waiter gets it. Throws if it is not held. */
  public void expire(String domain) {
    send(Map.of("op", "expire", "domain", domain));
  }

  /** Makes the holder stale, and returns its successor's grant. A guard rejects the holder once it has seen that. */
  public Grant supersede(String domain) {
    return new Gson().fromJson(send(Map.of("op", "supersede", "domain", domain)).get("lease"), Grant.class);
  }

  /** Releases the successor of {@link #supersede}. */
  public void release(String domain) {
    send(Map.of("op", "release", "domain", domain));
  }

  /**
   * Starts the oldest unfinished run of a schedule now, waits for the end of that attempt, and returns the run's due time.
   * The run keeps its due time, which is usually in the future, so each successful call moves on by one run. Throws if the
   * attempt does not succeed, if no replica appears within 20 s, or if the job still runs after 90 s. The job must not
   * call this cluster's methods, which run one at a time.
   */
  public Instant trigger(String domain) {
    return Instant.parse(send(Map.of("op", "trigger", "domain", domain)).get("dueAt").getAsString());
  }

  @Override
  public void beforeAll(ExtensionContext context) throws IOException {
    if (running == null) start(context.getUniqueId());
  }

  private void start(String owner) throws IOException {
    var control = new Control(nodes);
    try {
      String endpoints = String.join(",", new Gson().fromJson(control.read().get("endpoints"), String[].class));
      var client = FencepostClient.builder().endpoints(endpoints).connect();
      running = new Running(owner, control, endpoints, client);
    } finally {
      if (running == null) control.stop();
    }
  }

  @Override
  public void afterAll(ExtensionContext context) {
    if (running == null || !running.owner().equals(context.getUniqueId())) return;
    running.client().close();
    running.control().stop();
    running = null;
  }

  @Override
  public void beforeEach(ExtensionContext context) throws IOException {
    beforeAll(context);
  }

  @Override
  public void afterEach(ExtensionContext context) {
    afterAll(context);
  }

  private JsonObject send(Map<String, ?> command) {
    return running().control().send(command);
  }

  private Running running() {
    if (running != null) return running;
    throw new IllegalStateException(
        "The cluster runs only during tests. Mark its field with @RegisterExtension, or use FencepostCluster.shared.");
  }
}
