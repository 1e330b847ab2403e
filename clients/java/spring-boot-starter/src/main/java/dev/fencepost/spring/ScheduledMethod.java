package dev.fencepost.spring;

import dev.fencepost.FencepostClient;
import dev.fencepost.Lease;
import dev.fencepost.LeaseOptions;
import dev.fencepost.Run;
import dev.fencepost.Schedule;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.time.DateTimeException;
import java.time.ZoneId;
import java.util.stream.Stream;
import org.springframework.aop.support.AopUtils;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.env.Environment;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.Assert;
import org.springframework.util.ReflectionUtils;

/** A bean's method with {@link FencedSchedule}, whose attributes are resolved and checked. */
record ScheduledMethod(String domain, Schedule schedule, LeaseOptions options, Object bean, Method method)
    implements FencepostClient.Job {
  /** Throws an {@link IllegalStateException} that names the method if it or its annotation is not valid. */
  static ScheduledMethod of(Object bean, Method method, FencedSchedule annotation, Environment environment) {
    try {
      checkSignature(method);
      String domain = environment.resolveRequiredPlaceholders(annotation.domain());
      var ttl = DurationStyle.detectAndParse(environment.resolveRequiredPlaceholders(annotation.ttl()));
      var schedule = scheduleOf(annotation, environment).withLatestOnly(annotation.latestOnly());
      // The call goes through the bean's proxy, so that its other annotations apply.
      Method invocable = AopUtils.selectInvocableMethod(method, bean.getClass());
      ReflectionUtils.makeAccessible(invocable);
      return new ScheduledMethod(domain, schedule, new LeaseOptions().withTtl(ttl), bean, invocable);
    } catch (IllegalArgumentException | DateTimeException error) {
      throw new IllegalStateException("@FencedSchedule on " + method + " is not valid: " + error.getMessage(), error);
    }
  }

  private static void checkSignature(Method method) {
    boolean isAsync = AnnotatedElementUtils.hasAnnotation(method, Async.class)
        || AnnotatedElementUtils.hasAnnotation(method.getDeclaringClass(), Async.class);
    Assert.isTrue(method.getReturnType() == void.class && !isAsync,
        "the run is complete when the method returns, so it must return void and must not be @Async.");
    Assert.isTrue(Stream.of(method.getParameterTypes()).allMatch(type -> type == Lease.class || type == Run.class),
        "the method may take only a Lease and a Run.");
  }

  private static Schedule scheduleOf(FencedSchedule annotation, Environment environment) {
    String cron = environment.resolveRequiredPlaceholders(annotation.cron());
    String timeZone = environment.resolveRequiredPlaceholders(annotation.timeZone());
    String every = environment.resolveRequiredPlaceholders(annotation.every());
    Assert.isTrue(cron.isEmpty() != every.isEmpty() && cron.isEmpty() == timeZone.isEmpty(),
        "set either cron and timeZone, or every.");
    return cron.isEmpty() ? Schedule.every(DurationStyle.detectAndParse(every)) : Schedule.cron(cron, ZoneId.of(timeZone));
  }

  @Override
  public void run(Lease lease, Run run) throws Exception {
    Object[] arguments = Stream.of(method.getParameterTypes()).map(type -> type == Lease.class ? lease : run).toArray();
    try {
      method.invoke(bean, arguments);
    } catch (InvocationTargetException wrapper) {
      ReflectionUtils.rethrowException(wrapper.getCause());
    }
  }
}
