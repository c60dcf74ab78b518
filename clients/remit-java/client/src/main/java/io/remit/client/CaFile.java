package io.remit.client;

import io.grpc.ChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.util.function.Supplier;

/** Reads a CA file for each connection, and keeps the last good certificates while the file is being replaced. */
final class CaFile implements Supplier<ChannelCredentials> {
  private final Path file;
  private volatile ChannelCredentials last;

  CaFile(Path file) {
    this.file = file;
    try {
      last = read(file);
    } catch (IOException | CertificateException e) {
      throw new IllegalArgumentException("cannot read the CA file " + file + " (" + e + "): use the cluster's ca.pem", e);
    }
  }

  @Override
  public ChannelCredentials get() {
    try {
      if (Files.isRegularFile(file)) {
        last = read(file);
      }
    } catch (IOException | CertificateException e) {
      Remit.LOG.log(Level.WARNING, "cannot read the CA file {0}, so its earlier certificates stay in use: {1}", file, e);
    }
    return last;
  }

  private static ChannelCredentials read(Path file) throws IOException, CertificateException {
    byte[] pem = Files.readAllBytes(file);
    if (CertificateFactory.getInstance("X.509").generateCertificates(new ByteArrayInputStream(pem)).isEmpty()) {
      throw new CertificateException("it has no certificate");
    }
    return TlsChannelCredentials.newBuilder().trustManager(new ByteArrayInputStream(pem)).build();
  }
}
