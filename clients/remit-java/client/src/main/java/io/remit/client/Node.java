package io.remit.client;

import com.google.common.net.HostAndPort;
import io.grpc.Channel;
import io.grpc.ConnectivityState;
import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One address. Each channel serves a single connection: gRPC's own reconnection backs off for up to two minutes, and would keep the old CAs
 * and TLS sessions.
 */
final class Node {
  private static final int MAX_RESPONSE_BYTES = 32 << 20; // the largest list filter takes 20 MiB
  private static final int CONNECT_SECONDS = 10;

  final HostAndPort name;
  final InetSocketAddress address;
  final Load load = new Load();
  /** Null unless its last attempt failed. */
  volatile @Nullable Deadline cooldown;

  private final Settings settings;
  private @Nullable ManagedChannel channel;
  private Deadline connectBy = Deadline.after(0, TimeUnit.SECONDS);
  private boolean isClosed;

  Node(HostAndPort name, InetAddress ip, Settings settings) {
    this.name = name;
    this.address = new InetSocketAddress(ip, name.getPort());
    this.settings = settings;
  }

  /**
   * Builds a channel that never connects. The first one in a JVM loads Netty, and unpacks its native libraries to disk. On a busy machine,
   * that can take longer than a call's timeout.
   */
  static void loadTransport(Settings settings) {
    try {
      new Node(settings.addresses().get(0), InetAddress.getLoopbackAddress(), settings).newChannel().shutdownNow();
    } catch (RuntimeException | LinkageError e) {
      // Each call fails in the same way, and reports the cause.
      Remit.LOG.log(Level.DEBUG, "cannot load the gRPC transport: {0}", e.toString());
    }
  }

  synchronized Channel channel() {
    if (isClosed) {
      throw Status.UNAVAILABLE.withDescription("the address is no longer in use").asRuntimeException();
    }
    if (channel != null && channel.getState(false) == ConnectivityState.CONNECTING && connectBy.isExpired()) {
      channel.shutdownNow();
    }
    if (channel == null || channel.isShutdown()) {
      channel = newChannel();
      connectBy = Deadline.after(CONNECT_SECONDS, TimeUnit.SECONDS);
      closeOnDisconnect(channel, ConnectivityState.IDLE);
    }
    return channel;
  }

  private ManagedChannel newChannel() {
    return NettyChannelBuilder.forAddress(address, settings.credentials().get())
        .overrideAuthority(name.toString())
        .disableRetry()
        .maxInboundMessageSize(MAX_RESPONSE_BYTES)
        .keepAliveTime(10, TimeUnit.SECONDS)
        .keepAliveTimeout(2, TimeUnit.SECONDS)
        .keepAliveWithoutCalls(true)
        .intercept(settings.interceptors())
        .build();
  }

  private static void closeOnDisconnect(ManagedChannel channel, ConnectivityState before) {
    channel.notifyWhenStateChanged(before, () -> {
      ConnectivityState now = channel.getState(false);
      if (before != ConnectivityState.READY && (now == ConnectivityState.CONNECTING || now == ConnectivityState.READY)) {
        closeOnDisconnect(channel, now);
      } else {
        channel.shutdown();
      }
    });
  }

  synchronized void close() {
    isClosed = true;
    if (channel != null) {
      channel.shutdownNow();
    }
  }
}
