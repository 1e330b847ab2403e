package dev.fencepost;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.fencepost.junit.FencepostCluster;
import dev.fencepost.shedlock.FencepostLockProvider;
import java.time.Instant;
import java.util.UUID;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.test.support.AbstractExtensibleLockProviderIntegrationTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** ShedLock's published tests. Some never unlock, so each has its own thread for the interrupt that follows. */
@Tag("full")
@Timeout(value = 90, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class ShedLockSuiteTest extends AbstractExtensibleLockProviderIntegrationTest {
  @RegisterExtension static final FencepostCluster CLUSTER = new FencepostCluster(1);

  private final FencepostClient client = CLUSTER.client();
  private final FencepostLockProvider provider = new FencepostLockProvider(client, Support.HOUR);
  /** The tests share their lock names, and a minimum hold outlasts its test. */
  private final String suffix = "/" + UUID.randomUUID();

  @Override
  protected ExtensibleLockProvider getLockProvider() {
    return lock -> provider.lock(
        new LockConfiguration(Instant.now(), lock.getName() + suffix, lock.getLockAtMostFor(), lock.getLockAtLeastFor()));
  }

  @Override
  protected void assertLocked(String name) {
    assertTrue(assertDoesNotThrow(() -> isLocked(name)));
  }

  /** The release after a lockAtMostFor is sent in the background. */
  @Override
  protected void assertUnlocked(String name) {
    assertDoesNotThrow(() -> Support.until(() -> !isLocked(name)));
  }

  private boolean isLocked(String name) throws InterruptedException {
    return !client.list(Names.encodeDomain("shedlock/" + name + suffix)).domains().isEmpty();
  }
}
