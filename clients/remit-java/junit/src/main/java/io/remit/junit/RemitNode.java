package io.remit.junit;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import com.google.common.net.InetAddresses;
import com.google.common.util.concurrent.Uninterruptibles;
import io.grpc.Deadline;
import io.remit.client.Remit;
import io.remit.client.RemitBuilder;
import io.remit.client.RemitException;
import io.remit.client.Resource;
import io.remit.client.Subject;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A temporary node on free ports. It ends with {@link #close}, or with the JVM, even one that is killed. */
public final class RemitNode implements AutoCloseable, RemitBuilder.Customizer {
  private static final String PROJECT = "production";
  private static final int TIMEOUT_SECONDS = 60;
  private static final int ATTEMPTS = 3;
  private static final String WATCHDOG = "read -r _; kill -KILL \"$1\"; rm -rf \"$2\"";

  private final String key = UUID.randomUUID().toString() + UUID.randomUUID();
  private final Path directory;
  private final List<Process> processes = new CopyOnWriteArrayList<>();
  private String address = "";
  private @Nullable MappingFixture fixture;
  private @Nullable Remit client;

  private RemitNode() throws IOException {
    directory = Files.createTempDirectory("remit-");
  }

  /** Starts a node, with a policy file and a mapping unless their paths are empty. See {@link RemitTest}. */
  public static RemitNode start(String policy, String mapping) {
    try {
      var node = new RemitNode();
      Runtime.getRuntime().addShutdownHook(new Thread(node::close));
      node.setUp(policy, mapping);
      return node;
    } catch (IOException e) {
      throw new UncheckedIOException("cannot run remit: put it on the PATH, or set REMIT_BINARY", e);
    }
  }

  private void setUp(String policy, String mapping) throws IOException {
    try {
      serve();
      if (!policy.isEmpty()) {
        cli("apply", "--yes", "--file", policy);
      }
      if (!mapping.isEmpty()) {
        fixture = new MappingFixture(launch(command("sync", "fixture", "--mapping", mapping)));
      }
      client = newClient();
    } finally {
      if (client == null) {
        close();
      }
    }
  }

  /** Returns a client with the root key. */
  public Remit client() {
    return requireNonNull(client);
  }

  /** Points another client to this node. */
  @Override
  public void customize(RemitBuilder builder) {
    builder.addresses(List.of(address)).key(key).project(PROJECT).caFile(null).tls(false).tlsCredentials(null);
    if (fixture != null) {
      builder.fixture(fixture);
    }
  }

  /** Returns a {@code remit} command whose environment points to this node. */
  public ProcessBuilder command(String... arguments) {
    var command = new ProcessBuilder(requireNonNullElse(System.getenv("REMIT_BINARY"), "remit"));
    Collections.addAll(command.command(), arguments);
    command.environment().keySet().removeIf(name -> name.startsWith("REMIT_"));
    command.environment().putAll(
        Map.of("REMIT_ADDR", address, "REMIT_KEY", key, "REMIT_PROJECT", PROJECT, "XDG_CONFIG_HOME", directory.toString()));
    return command;
  }

  /**
   * Runs a {@code remit} command, and returns its output.
   *
   * @throws IllegalStateException if it fails
   */
  public String cli(String... arguments) {
    try {
      Path output = Files.createTempFile(directory, "output", "");
      Path errors = Files.createTempFile(directory, "errors", "");
      Process process = launch(command(arguments).redirectOutput(output.toFile()).redirectError(errors.toFile()));
      process.getOutputStream().close();
      if (process.onExit().orTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS).join().exitValue() != 0) {
        throw new IllegalStateException("remit " + List.of(arguments) + " failed: " + Files.readString(errors) + Files.readString(output));
      }
      return Files.readString(output);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Stops the node, and deletes its data. */
  @Override
  public synchronized void close() {
    if (client != null) {
      client.close();
    }
    processes.forEach(process -> process.destroyForcibly().onExit().join());
    try {
      if (Files.exists(directory)) {
        MoreFiles.deleteRecursively(directory, RecursiveDeleteOption.ALLOW_INSECURE);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Process launch(ProcessBuilder command) throws IOException {
    Process process = command.start();
    processes.add(process);
    return process;
  }

  private Remit newClient() {
    RemitBuilder builder = Remit.builder();
    customize(builder);
    return builder.build();
  }

  private void serve() throws IOException {
    Path log = directory.resolve("log");
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) { // another process can take a port before the node does
      address = freeAddress();
      ProcessBuilder serve = command("serve", "--dev", "--no-rate-limits", "--data-dir=" + directory.resolve("data" + attempt),
          "--grpc-addr=" + address, "--http-addr=" + freeAddress(), "--raft-addr=" + freeAddress(), "--gossip-addr=" + freeAddress(),
          "--metrics-addr=");
      serve.environment().put("REMIT_ROOT_KEY", key);
      Process node = launch(serve.redirectErrorStream(true).redirectOutput(log.toFile()));
      endWithThisProcess(node);
      if (becomesReady(node)) {
        return;
      }
    }
    throw new IllegalStateException("the remit node did not start:\n" + Files.readString(log));
  }

  /** Covers a JVM that runs no shutdown hook: the shell's input ends with it. */
  private void endWithThisProcess(Process node) {
    var command = new ProcessBuilder("sh", "-c", WATCHDOG, "sh", String.valueOf(node.pid()), directory.toString());
    try {
      Process watchdog = launch(command.redirectOutput(Redirect.DISCARD).redirectError(Redirect.DISCARD));
      var unused = node.onExit().thenRun(watchdog::destroyForcibly); // another process could get the node's ID
    } catch (IOException e) {
      System.err.println("remit: the node will outlive a JVM that is killed, because sh cannot start: " + e.getMessage());
    }
  }

  private boolean becomesReady(Process process) {
    Deadline deadline = Deadline.after(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    try (Remit probe = newClient()) {
      while (process.isAlive() && !deadline.isExpired()) {
        try {
          probe.consistent().withTimeout(Duration.ofSeconds(2)).heldPermissions(Subject.EVERYONE, Resource.of("/"));
          return true;
        } catch (RemitException starting) {
          Uninterruptibles.sleepUninterruptibly(20, TimeUnit.MILLISECONDS);
        }
      }
    }
    return false;
  }

  private static String freeAddress() throws IOException {
    try (var socket = new ServerSocket(0, 1, InetAddresses.forString("127.0.0.1"))) {
      return "127.0.0.1:" + socket.getLocalPort();
    }
  }
}
