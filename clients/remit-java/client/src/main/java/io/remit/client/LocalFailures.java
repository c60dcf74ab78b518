package io.remit.client;

import com.google.common.base.Throwables;
import io.grpc.Status.Code;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Recognizes the failures of this process, which gRPC reports like those of a connection. No retry would help. */
final class LocalFailures {
  private LocalFailures() {}

  /** Returns null if the network or the node may be at fault. */
  static @Nullable RemitException of(StatusRuntimeException failure) {
    Throwable cause = failure.getCause();
    if (cause == null || cause instanceof RemitException || Call.isCancelled()) {
      return null;
    }
    List<Throwable> chain = Throwables.getCausalChain(cause);
    for (Throwable each : chain) {
      if (each instanceof LinkageError error) {
        return of(error);
      }
    }
    // These are the codes that gRPC gives to an exception that it has caught.
    boolean wasCaught = List.of(Code.CANCELLED, Code.INTERNAL, Code.UNKNOWN).contains(failure.getStatus().getCode());
    return wasCaught && chain.stream().noneMatch(LocalFailures::isOfConnection) ? clientError(cause) : null;
  }

  static RemitException of(LinkageError error) {
    boolean isOfGrpc = error.toString().matches("(?s).*\\bio[./]grpc[./].*");
    if (!isOfGrpc) {
      return clientError(error);
    }
    return withCause("INCOMPATIBLE_GRPC", "incompatible versions of grpc-java: " + GrpcVersions.advice() + " (" + error + ")", error);
  }

  private static boolean isOfConnection(Throwable cause) {
    boolean isOfTransport = cause.getClass().getName().startsWith("io.grpc.netty.");
    return isOfTransport || cause instanceof IOException || cause instanceof StatusException || cause instanceof StatusRuntimeException;
  }

  private static RemitException clientError(Throwable cause) {
    String message = "the call failed in this process, with " + cause + ": fix the code that threw it, such as an interceptor";
    return withCause("CLIENT_ERROR", message, cause);
  }

  private static RemitException withCause(String reason, String message, Throwable cause) {
    var failure = new RemitException(Code.INTERNAL, reason, message);
    failure.initCause(cause);
    return failure;
  }
}
