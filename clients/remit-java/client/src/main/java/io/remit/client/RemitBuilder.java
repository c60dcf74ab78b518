package io.remit.client;

import static java.util.Objects.requireNonNull;

import com.google.common.net.HostAndPort;
import com.google.common.net.InetAddresses;
import io.grpc.ChannelCredentials;
import io.grpc.ClientInterceptor;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.MetadataUtils;
import io.remit.client.internal.Fixture;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Configures a client. What is not set comes from the CLI's environment variables. */
public final class RemitBuilder {
  private static final Pattern HOST = Pattern.compile("[\\w.:-]+");

  private List<String> addresses = List.of(environment("REMIT_ADDR", "127.0.0.1:7601").split(",", -1));
  private String key = environment("REMIT_KEY", "");
  private String project = environment("REMIT_PROJECT", "");
  private @Nullable Path caFile = environment("REMIT_TLS_CA", "").isEmpty() ? null : Path.of(environment("REMIT_TLS_CA", ""));
  private boolean tls = isSet("REMIT_TLS");
  private @Nullable Supplier<ChannelCredentials> tlsCredentials;
  private boolean insecure = isSet("REMIT_INSECURE");
  private Duration timeout = Duration.ofSeconds(10);
  private Duration failFastAfter = Duration.ZERO;
  private boolean shadow;
  private final List<ClientInterceptor> interceptors = new ArrayList<>();
  private final List<RemitObserver> observers = new ArrayList<>();
  private @Nullable Fixture fixture;

  RemitBuilder() {}

  /** Changes a builder. The Spring Boot starter applies every bean of this type. */
  @FunctionalInterface
  public interface Customizer {
    /** Runs after the application's properties are set. */
    void customize(RemitBuilder builder);
  }

  /** Sets the nodes' gRPC addresses, as host:port ({@code REMIT_ADDR}, or 127.0.0.1:7601). A name stands for all of its IP addresses. */
  public RemitBuilder addresses(List<String> addresses) {
    this.addresses = List.copyOf(addresses);
    return this;
  }

  /** Sets the API key ({@code REMIT_KEY}). */
  public RemitBuilder key(String key) {
    this.key = key;
    return this;
  }

  /** Reports whether an API key is set. */
  public boolean hasKey() {
    return !key.isBlank();
  }

  /** Sets the project ({@code REMIT_PROJECT}), which is optional with a project key. */
  public RemitBuilder project(String project) {
    this.project = project;
    return this;
  }

  /** Enables TLS with the CAs of a file ({@code REMIT_TLS_CA}), which is read again for each new connection. */
  public RemitBuilder caFile(@Nullable Path caFile) {
    this.caFile = caFile;
    return this;
  }

  /** Enables TLS with the JVM's CAs ({@code REMIT_TLS}), unless there is a CA file. */
  public RemitBuilder tls(boolean tls) {
    this.tls = tls;
    return this;
  }

  /** Enables TLS with your own credentials, in place of a CA file or the JVM's CAs. The supplier is asked for each new connection. */
  public RemitBuilder tlsCredentials(@Nullable Supplier<ChannelCredentials> tlsCredentials) {
    this.tlsCredentials = tlsCredentials;
    return this;
  }

  /** Allows sending the key to remote hosts without TLS ({@code REMIT_INSECURE}). */
  public RemitBuilder insecure(boolean insecure) {
    this.insecure = insecure;
    return this;
  }

  /** Limits each call, including its retries. The default is 10 seconds. */
  public RemitBuilder timeout(Duration timeout) {
    this.timeout = timeout;
    return this;
  }

  /**
   * Makes checks and list filters fail at once after all nodes have been unavailable for this long, until one responds to a probe. Five
   * seconds outlast an election. With the default, zero, each call retries until its timeout.
   */
  public RemitBuilder failFastAfter(Duration failFastAfter) {
    if (failFastAfter.isNegative()) {
      throw new IllegalArgumentException("invalid failFastAfter " + failFastAfter + ": expected a positive duration, or zero");
    }
    this.failFastAfter = failFastAfter;
    return this;
  }

  /** Makes a check with {@link Check#expecting} return that decision. It then waits at most half a second, and only logs an error. */
  public RemitBuilder shadow(boolean shadow) {
    this.shadow = shadow;
    return this;
  }

  /** Adds an interceptor to each attempt, for example for tracing. */
  public RemitBuilder interceptor(ClientInterceptor interceptor) {
    interceptors.add(new ClosingInterceptor(interceptor));
    return this;
  }

  /** Adds an observer. */
  public RemitBuilder observer(RemitObserver observer) {
    observers.add(observer);
    return this;
  }

  /** Replaces the relay. It is only for the JUnit extension, and can change in any release. */
  public RemitBuilder fixture(Fixture fixture) {
    this.fixture = fixture;
    return this;
  }

  /** Returns the client. It connects on its first call, so remit need not be running yet. */
  public Remit build() {
    if (addresses.isEmpty()) {
      throw new IllegalArgumentException("there is no node address: set one such as 127.0.0.1:7601");
    }
    if (!key.strip().matches("[!-~]+")) {
      throw new IllegalArgumentException("the API key is missing or has invalid characters: set REMIT_KEY");
    }
    var headers = new Metadata();
    headers.put(Call.AUTHORIZATION, "Bearer " + key.strip());
    // With only a token, a partitioned node would serve reads indefinitely.
    headers.put(Metadata.Key.of("remit-bounded-staleness", Metadata.ASCII_STRING_MARSHALLER), "true");
    var all = Stream.concat(Stream.of(MetadataUtils.newAttachHeadersInterceptor(headers)), interceptors.stream()).toList();
    List<HostAndPort> parsed = addresses.stream().map(this::parse).toList();
    var settings = new Settings(parsed, credentials(), all, project, shadow, failFastAfter, List.copyOf(observers), fixture);
    Node.loadTransport(settings);
    return new Remit(new Transport(settings, System::nanoTime), timeout, "", /* isConsistent= */ false, /* freshMapping= */ "",
        /* isView= */ false);
  }

  private Supplier<ChannelCredentials> credentials() {
    if (tlsCredentials != null) {
      requireNonNull(tlsCredentials.get(), "tlsCredentials"); // so that a mistake fails now, and not each call
      return tlsCredentials;
    }
    if (caFile != null) {
      return new CaFile(caFile);
    }
    return tls ? TlsChannelCredentials::create : InsecureChannelCredentials::create;
  }

  private HostAndPort parse(String text) {
    HostAndPort address = text.strip().matches(".+:\\d+") ? HostAndPort.fromString(text.strip()) : null;
    if (address == null || !address.hasPort() || !HOST.matcher(address.getHost()).matches()) {
      throw new IllegalArgumentException("invalid node address \"" + text + "\": expected host:port for gRPC, such as 127.0.0.1:7601");
    }
    String host = address.getHost();
    boolean isLocal = InetAddresses.isInetAddress(host) ? InetAddresses.forString(host).isLoopbackAddress() : host.equals("localhost");
    boolean isEncrypted = tls || caFile != null || tlsCredentials != null;
    if (!isLocal && !isEncrypted && !insecure) {
      throw new IllegalArgumentException(
          "the API key would be sent to " + address + " unencrypted: set REMIT_TLS_CA, or allow this with REMIT_INSECURE=true");
    }
    return address;
  }

  private static String environment(String name, String otherwise) {
    String value = System.getenv(name);
    return value == null || value.isEmpty() ? otherwise : value;
  }

  private static boolean isSet(String name) {
    String value = environment(name, "false");
    return switch (value.toLowerCase(Locale.ROOT)) {
      case "true", "t", "1" -> true;
      case "false", "f", "0" -> false;
      default -> throw new IllegalArgumentException("invalid " + name + " \"" + value + "\": expected true or false");
    };
  }
}
