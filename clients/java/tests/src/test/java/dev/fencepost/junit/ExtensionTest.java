package dev.fencepost.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

final class ExtensionTest {
  @Test
  void theCommandIsFoundInOrder(@TempDir Path folder) throws IOException {
    var inner = folder.resolve("app");
    var packaged = command(folder.resolve("node_modules/.bin"));
    var onPath = command(folder.resolve("bin"));
    String path = onPath.getParent();
    assertEquals(packaged.getPath(), Control.find(Map.of(), inner));
    assertEquals(onPath.getPath(), Control.find(Map.of("PATH", path), inner));
    assertEquals("named", Control.find(Map.of("PATH", path, "FENCEPOST_TEST_COMMAND", "named"), inner));
  }

  private static File command(Path folder) throws IOException {
    var file = Files.createFile(Files.createDirectories(folder).resolve("fencepost")).toFile();
    assertTrue(file.setExecutable(true));
    return file;
  }

  @Nested
  @Tag("full")
  final class InAnInstanceField {
    @RegisterExtension final FencepostCluster cluster = new FencepostCluster();

    @Test
    void eachFaultMovesTheLeader() {
      moves(cluster::kill, cluster::restart);
      moves(cluster::pause, cluster::resume);
      moves(cluster::partition, node -> cluster.heal());
      assertNotEquals(cluster.killLeader(), cluster.leader());
      assertTrue(assertThrows(IllegalStateException.class, () -> cluster.kill("n7")).getMessage().contains("n7"));
    }

    private void moves(Consumer<String> fault, Consumer<String> repair) {
      String leader = cluster.leader();
      fault.accept(leader);
      assertNotEquals(leader, cluster.leader());
      repair.accept(leader);
    }
  }
}
