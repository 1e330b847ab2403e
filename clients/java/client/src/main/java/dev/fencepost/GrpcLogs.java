package dev.fencepost;

import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.shaded.io.netty.util.internal.logging.InternalLoggerFactory;
import io.grpc.netty.shaded.io.netty.util.internal.logging.JdkLoggerFactory;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/** Filters the logs of the jar's own copy of gRPC. */
final class GrpcLogs {
  /** The JDK would forget an unreferenced logger, and its filter. */
  private static final Logger CHANNELS = Logger.getLogger(Status.class.getPackageName() + ".internal.ManagedChannelImpl");
  private static final Logger FRAMES =
      Logger.getLogger(NettyChannelBuilder.class.getPackageName() + ".NettyClientHandler");
  private static final Set<String> REPORTED = ConcurrentHashMap.newKeySet();

  private GrpcLogs() {}

  static void install() {
    CHANNELS.setFilter(GrpcLogs::isLoggable);
    // The debug log of frames shows the bearer token. Netty would prefer SLF4J, where this filter has no effect.
    InternalLoggerFactory.setDefaultFactory(JdkLoggerFactory.INSTANCE);
    FRAMES.setFilter(record -> record.getLevel().intValue() >= Level.INFO.intValue());
  }

  /** Reports each host name that does not resolve once. gRPC logs a stack trace per channel, and each retry opens one. */
  private static boolean isLoggable(LogRecord record) {
    if (!"[{0}] Failed to resolve name. status={1}".equals(record.getMessage())) return true;
    String problem = ((Status) record.getParameters()[1]).getDescription() + ".";
    if (REPORTED.add(problem)) Task.warn(problem + " The client keeps trying. Check its endpoints.", null);
    return false;
  }
}
