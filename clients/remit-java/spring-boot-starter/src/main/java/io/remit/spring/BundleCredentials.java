package io.remit.spring;

import io.grpc.ChannelCredentials;
import io.grpc.netty.shaded.io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.shaded.io.grpc.netty.NettySslContextChannelCredentials;
import io.grpc.netty.shaded.io.netty.handler.ssl.SslContextBuilder;
import io.grpc.netty.shaded.io.netty.handler.ssl.SupportedCipherSuiteFilter;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.ssl.NoSuchSslBundleException;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundles;

/** Looks up an SSL bundle for each connection, and so follows its reloads. */
final class BundleCredentials implements Supplier<ChannelCredentials> {
  private final ObjectProvider<SslBundles> provider;
  private final String name;
  private final AtomicBoolean isRegistered = new AtomicBoolean();

  /** It does not look yet, because a test replaces it, and may lack the bundle. */
  BundleCredentials(ObjectProvider<SslBundles> provider, String name) {
    this.provider = provider;
    this.name = name;
  }

  @Override
  public ChannelCredentials get() {
    try {
      SslBundles bundles = provider.getObject();
      if (isRegistered.compareAndSet(false, true)) {
        bundles.addBundleUpdateHandler(name, reloaded -> {}); // or Spring would warn that a reload has no effect
      }
      return NettySslContextChannelCredentials.create(contextOf(bundles.getBundle(name)).build());
    } catch (NoSuchSslBundleException | SSLException e) {
      throw new IllegalArgumentException(
          "invalid remit.ssl.bundle \"" + name + "\" (" + e.getMessage() + "): expected the name of a bundle below spring.ssl.bundle", e);
    }
  }

  private static SslContextBuilder contextOf(SslBundle bundle) {
    SslContextBuilder context = GrpcSslContexts.forClient().trustManager(bundle.getManagers().getTrustManagerFactory());
    if (bundle.getStores().getKeyStore() != null) {
      context.keyManager(bundle.getManagers().getKeyManagerFactory());
    }
    String[] ciphers = bundle.getOptions().getCiphers();
    if (ciphers != null) {
      context.ciphers(List.of(ciphers), SupportedCipherSuiteFilter.INSTANCE);
    }
    return context.protocols(bundle.getOptions().getEnabledProtocols());
  }
}
