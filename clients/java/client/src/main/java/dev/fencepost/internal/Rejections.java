package dev.fencepost.internal;

import com.google.common.collect.MapMaker;
import dev.fencepost.Grant;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Leads from a grant, which is all that some guards get, to the listener of its client. */
public final class Rejections {
  /** Hears of the rejections of one lease. */
  public interface Hook {
    void rejected(String reason);
  }

  /** Weak keys are compared by identity, which tells the readers of a shared lease apart. A lease keeps its hook alive. */
  private static final Map<Grant, Hook> HOOKS = new MapMaker().weakKeys().weakValues().makeMap();

  private Rejections() {}

  public static void register(Grant grant, Hook hook) {
    HOOKS.put(grant, hook);
  }

  /** Reports a rejected operation once, through the first grant that has a listener. */
  public static void report(List<Grant> grants, String reason) {
    grants.stream().map(HOOKS::get).filter(Objects::nonNull).findFirst().ifPresent(hook -> hook.rejected(reason));
  }
}
