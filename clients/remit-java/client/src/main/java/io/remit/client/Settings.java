package io.remit.client;

import com.google.common.net.HostAndPort;
import io.grpc.ChannelCredentials;
import io.grpc.ClientInterceptor;
import io.remit.client.internal.Fixture;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The validated result of a {@link RemitBuilder}. The API key is in one of the interceptors. */
record Settings(
    List<HostAndPort> addresses,
    Supplier<ChannelCredentials> credentials,
    List<ClientInterceptor> interceptors,
    String project,
    boolean isShadow,
    Duration failFastAfter,
    List<RemitObserver> observers,
    @Nullable Fixture fixture) {}
