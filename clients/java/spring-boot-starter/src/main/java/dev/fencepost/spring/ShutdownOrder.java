package dev.fencepost.spring;

import dev.fencepost.FencepostClient;
import dev.fencepost.shedlock.FencepostLockProvider;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.scheduling.concurrent.ExecutorConfigurationSupport;

/**
 * Ends locked jobs before Spring destroys any bean, and closes the client after all others. Spring destroys beans in the
 * reverse order of their creation. It creates a post-processor first, even under lazy initialization.
 */
final class ShutdownOrder implements BeanPostProcessor, SmartLifecycle, DisposableBean {
  /** The class cannot be loaded in an application without ShedLock. */
  private static final String PROVIDER = "dev.fencepost.shedlock.FencepostLockProvider";

  private final ConfigurableApplicationContext context;
  private final List<Runnable> drains = new CopyOnWriteArrayList<>();
  private volatile FencepostClient client;

  ShutdownOrder(ConfigurableApplicationContext context) {
    this.context = context;
  }

  FencepostClient closeLast(FencepostClient client) {
    this.client = client;
    return client;
  }

  @Override
  public Object postProcessBeforeInitialization(Object bean, String name) {
    if (bean.getClass().getName().equals(PROVIDER)) drains.add(((FencepostLockProvider) bean)::close);
    return bean;
  }

  /** This phase stops after the web server and the executors, and before the connection factories that a job may use. */
  @Override
  public int getPhase() {
    return ExecutorConfigurationSupport.DEFAULT_PHASE - 1;
  }

  @Override
  public boolean isRunning() {
    return true;
  }

  @Override
  public void start() {}

  @Override
  public void stop() {
    // Spring also stops a context that it will start again, as between two test classes.
    if (context.isClosed()) drains.forEach(Runnable::run);
  }

  @Override
  public void destroy() {
    if (client != null) client.close();
  }
}
