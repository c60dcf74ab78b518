package io.remit.spring;

import io.remit.client.Remit;
import io.remit.client.RemitBuilder;
import java.nio.file.Path;
import java.util.List;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.ssl.SslBundles;

/** Builds the client from the properties. */
final class ClientFactory {
  private final RemitProperties properties;
  private final ObjectProvider<SslBundles> bundles;
  private final boolean isSlice;
  private volatile boolean deniesEverything;

  ClientFactory(RemitProperties properties, ObjectProvider<SslBundles> bundles, boolean isSlice) {
    this.properties = properties;
    this.bundles = bundles;
    this.isSlice = isSlice;
  }

  Remit create(List<RemitBuilder.Customizer> customizers) {
    RemitBuilder builder = Remit.builder()
        .addresses(properties.addr())
        .key(isSlice ? "" : properties.key()) // a slice must not depend on the application's cluster, or on its files
        .project(properties.project())
        .caFile(properties.tlsCa().isEmpty() ? null : Path.of(properties.tlsCa()))
        .tls(properties.tls())
        .insecure(properties.insecure())
        .timeout(properties.timeout())
        .failFastAfter(properties.failFastAfter())
        .shadow(properties.shadow());
    addBundle(builder);
    customizers.forEach(customizer -> customizer.customize(builder));
    boolean requiresKey = properties.requireKey() && !isSlice;
    deniesEverything = !builder.hasKey() && !requiresKey;
    if (deniesEverything) {
      DenyingNode.install(builder, isSlice);
    }
    return builder.build();
  }

  /** Reports whether it has created a client without a key. */
  boolean deniesEverything() {
    return deniesEverything;
  }

  private void addBundle(RemitBuilder builder) {
    String name = properties.ssl().bundle();
    if (name.isEmpty()) {
      return;
    }
    if (!properties.tlsCa().isEmpty()) {
      throw new IllegalArgumentException("remit.ssl.bundle (" + name + ") cannot be combined with remit.tls-ca (" + properties.tlsCa()
          + "): remove one of them");
    }
    builder.tlsCredentials(new BundleCredentials(bundles, name));
  }
}
