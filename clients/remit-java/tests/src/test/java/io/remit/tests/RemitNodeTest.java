package io.remit.tests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.remit.junit.RemitNode;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class RemitNodeTest {
  /** The JVM that the test kills. It prints its node's address. */
  public static final class Parent {
    public static void main(String[] args) throws IOException {
      RemitNode node = RemitNode.start("", "");
      System.out.println(node.command().environment().get("REMIT_ADDR"));
      System.in.readAllBytes();
    }
  }

  @Test
  void aNodeEndsWithAKilledParent() throws IOException {
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    var command = new ProcessBuilder(java, "-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path"), Parent.class.getName());
    Process parent = command.redirectError(Redirect.DISCARD).start();
    int port;
    try {
      String address = parent.inputReader(UTF_8).lines().filter(line -> line.startsWith("127.0.0.1:")).findFirst().orElseThrow();
      port = Integer.parseInt(address.substring(address.indexOf(':') + 1));
      assertThat(isListening(port)).isTrue();
    } finally {
      parent.destroyForcibly();
    }
    await().atMost(Duration.ofMinutes(1)).until(() -> !isListening(port));
  }

  private static boolean isListening(int port) throws IOException {
    try (var socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
      return socket.isConnected();
    } catch (ConnectException e) {
      return false;
    }
  }
}
