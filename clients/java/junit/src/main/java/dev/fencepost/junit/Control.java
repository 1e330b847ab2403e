package dev.fencepost.junit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A running {@code fencepost dev --control}. It stops at the end of its input, so a killed JVM leaves nothing. */
final class Control {
  private static final String VARIABLE = "FENCEPOST_TEST_COMMAND";
  private static final long RESPONSE_SECONDS = 120;
  private static final long STOP_SECONDS = 20;

  private final Process process;
  private final CompletableFuture<String> errors;

  Control(int nodes) throws IOException {
    var builder = new ProcessBuilder();
    String command = find(builder.environment(), Path.of("").toAbsolutePath());
    builder.environment().remove(VARIABLE);
    process = builder.command(command, "dev", "--control", "--nodes", Integer.toString(nodes)).start();
    errors = inBackground(() -> process.errorReader(UTF_8).lines().collect(Collectors.joining("\n")));
  }

  static String find(Map<String, String> environment, Path folder) {
    String named = environment.getOrDefault(VARIABLE, "");
    if (!named.isEmpty()) return named;
    var path = Stream.of(environment.getOrDefault("PATH", "").split(File.pathSeparator)).map(File::new);
    var packages = Stream.iterate(folder.toFile(), Objects::nonNull, File::getParentFile)
        .map(each -> new File(each, "node_modules/.bin"));
    return Stream.concat(path, packages)
        .map(each -> new File(each, File.separator.equals("/") ? "fencepost" : "fencepost.cmd"))
        .filter(file -> file.isFile() && file.canExecute())
        .findFirst()
        .orElseThrow(() -> new IllegalStateException("The command fencepost is neither on the PATH nor in "
            + "node_modules/.bin. Unpack fencepost-VERSION-linux-ARCH.tar.gz of the release and add its bin folder to "
            + "the PATH, or install the npm package, or set " + VARIABLE + " to the command's path."))
        .getPath();
  }

  synchronized JsonObject send(Map<String, ?> command) {
    try {
      process.outputWriter(UTF_8).append(new Gson().toJson(command)).append('\n').flush();
    } catch (IOException _) {
      throw failure();
    }
    var response = read();
    if (response.has("error")) throw new IllegalStateException(response.get("error").getAsString());
    return response;
  }

  JsonObject read() {
    var line = inBackground(() -> process.inputReader(UTF_8).lines().findFirst())
        .completeOnTimeout(Optional.empty(), RESPONSE_SECONDS, SECONDS)
        .join();
    return JsonParser.parseString(line.orElseThrow(this::failure)).getAsJsonObject();
  }

  void stop() {
    try {
      process.getOutputStream().close();
    } catch (IOException _) {
      // The process has already exited.
    }
    if (process.onExit().completeOnTimeout(null, STOP_SECONDS, SECONDS).join() == null) process.destroyForcibly();
  }

  /** Stops the process, because its late response would pass for that of the next command. */
  private IllegalStateException failure() {
    stop();
    String output = errors.exceptionally(String::valueOf).completeOnTimeout("", STOP_SECONDS, SECONDS).join();
    return new IllegalStateException("`fencepost dev --control` exited or did not respond in time.\n" + output);
  }

  private static <T> CompletableFuture<T> inBackground(Supplier<T> read) {
    return CompletableFuture.supplyAsync(read, Thread.ofPlatform().name("fencepost-control").daemon()::start);
  }
}
