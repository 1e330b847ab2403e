import java.lang.reflect.*;
import java.nio.file.*;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.*;

/** Prints each method or constructor that the given API baselines name, and that has a non-null parameter or type argument. */
class NonNullParameters {
  private static final Pattern MEMBER = Pattern.compile("(?m)^(\\S+): .* (\\S+)\\(");

  public static void main(String[] baselines) throws Exception {
    for (String baseline : baselines) {
      for (var member : MEMBER.matcher(Files.readString(Path.of(baseline))).results().toList()) {
        var type = Class.forName(member.group(1));
        // The compiler generates these methods, and Kotlin has its own declarations of them.
        if (member.group(2).equals("equals") || type.isEnum()) continue;
        Stream.<Executable>concat(Stream.of(type.getMethods()), Stream.of(type.getConstructors()))
            .filter(each -> each.getName().equals(member.group(2)) && hasNonNullParameter(each))
            .forEach(System.out::println);
      }
    }
  }

  private static boolean hasNonNullParameter(Executable method) {
    if (isMarked(method) && method.getAnnotatedReturnType() instanceof AnnotatedParameterizedType) return true;
    return Stream.of(method.getAnnotatedParameterTypes())
        .filter(each -> !(each.getType() instanceof Class<?> type && type.isPrimitive()))
        .anyMatch(each -> each.isAnnotationPresent(NonNull.class) || (isMarked(method) && !each.isAnnotationPresent(Nullable.class)));
  }

  private static boolean isMarked(AnnotatedElement element) {
    if (element.isAnnotationPresent(NullUnmarked.class)) return false;
    if (element.isAnnotationPresent(NullMarked.class)) return true;
    if (element instanceof Executable method) return isMarked(method.getDeclaringClass());
    return element instanceof Class<?> type && isMarked(type.isMemberClass() ? type.getEnclosingClass() : type.getPackage());
  }
}
