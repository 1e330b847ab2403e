package dev.fencepost;

import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.fencepost.shaded.v1.ReleaseRequest;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** The wait of a close for releases and withdrawals. */
final class CleanupTest {
  private static final long FAILING_MS = 300;
  /** These calls outlast the limit of a close many times. */
  private static final int MAX_FAILURES = 200;

  @Test
  void callsThatFailDoNotProlongAClose() throws Exception {
    String deadAddress;
    try (var node = new ScriptedNode()) {
      deadAddress = node.address();
    }
    var endpoints = new Endpoints(new Settings(FencepostClient.builder().endpoints(deadAddress), Map.of()));
    var cleanup = new Cleanup(new Retry(endpoints, Clock::now));
    var stuck = cleanup.begin();
    var closing = CompletableFuture.runAsync(cleanup::close, Task.POOL);
    try {
      for (int failures = 0; failures < MAX_FAILURES && !closing.isDone(); failures++) {
        var response = cleanup.prepare(Rpc.RELEASE, ReleaseRequest.getDefaultInstance(), FAILING_MS).start();
        assertNull(response.get());
      }
      assertTrue(closing.isDone());
    } finally {
      stuck.complete(null);
      endpoints.close();
    }
  }
}
