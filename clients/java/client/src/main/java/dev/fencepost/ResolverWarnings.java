package dev.fencepost;

import io.grpc.Status;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/** Reports each host name that does not resolve once. gRPC logs a stack trace per channel, and each retry opens one. */
final class ResolverWarnings {
  /** The logger of the jar's own copy of gRPC. The JDK would forget an unreferenced logger, and its filter. */
  private static final Logger CHANNELS = Logger.getLogger(Status.class.getPackageName() + ".internal.ManagedChannelImpl");
  private static final Set<String> REPORTED = ConcurrentHashMap.newKeySet();

  private ResolverWarnings() {}

  static void install() {
    CHANNELS.setFilter(ResolverWarnings::isLoggable);
  }

  private static boolean isLoggable(LogRecord record) {
    if (!"[{0}] Failed to resolve name. status={1}".equals(record.getMessage())) return true;
    String problem = ((Status) record.getParameters()[1]).getDescription() + ".";
    if (REPORTED.add(problem)) Task.warn(problem + " The client keeps trying. Check its endpoints.", null);
    return false;
  }
}
