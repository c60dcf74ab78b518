package io.remit.client;

import static java.util.Objects.requireNonNullElse;

import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** The versions of grpc-java's artifacts on the class path. They share internal classes, so a mix can fail at any call. */
final class GrpcVersions {
  private static final Map<String, String> CLASSES = Map.of(
      "grpc-api", "io.grpc.Channel",
      "grpc-core", "io.grpc.internal.GrpcUtil",
      "grpc-netty-shaded", "io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder");

  private GrpcVersions() {}

  static Map<String, String> byArtifact() {
    var versions = new TreeMap<String, String>();
    CLASSES.forEach((artifact, className) -> versions.put(artifact, versionOf(className)));
    return versions;
  }

  static boolean areMixed() {
    return Set.copyOf(byArtifact().values()).size() > 1;
  }

  static String advice() {
    return "the class path has " + byArtifact() + ", so import io.grpc:grpc-bom to give all io.grpc artifacts one version";
  }

  private static String versionOf(String className) {
    try {
      Class<?> type = Class.forName(className, false, GrpcVersions.class.getClassLoader());
      return requireNonNullElse(type.getPackage().getImplementationVersion(), "unknown");
    } catch (ClassNotFoundException | LinkageError e) {
      return "unknown";
    }
  }
}
