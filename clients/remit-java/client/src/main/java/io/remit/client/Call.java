package io.remit.client;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ClientStreamTracer;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A request that goes to one node after another until one responds. clients/DESIGN.md specifies the rules. */
final class Call {
  static final Metadata.Key<String> AUTHORIZATION = Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);
  static final Metadata.Key<String> REQUEST_ID = Metadata.Key.of("remit-request-id", Metadata.ASCII_STRING_MARSHALLER);

  private static final long FIRST_ATTEMPT_MILLIS = 800;
  private static final long FIRST_BACKOFF_MILLIS = 50;
  private static final long MAX_BACKOFF_MILLIS = 1000;
  private static final long LOOKUP_POLL_MILLIS = 5;
  private static final Set<Code> NO_RESPONSE =
      Set.of(Code.UNAVAILABLE, Code.DEADLINE_EXCEEDED, Code.CANCELLED, Code.INTERNAL, Code.UNKNOWN);

  private final Transport transport;
  private final Deadline deadline;
  private final long budgetMillis;
  private final Metadata headers;
  private final @Nullable String requestId;
  private final List<Node> tried = new ArrayList<>();
  private long attemptMillis = FIRST_ATTEMPT_MILLIS;
  private long backoffMillis = FIRST_BACKOFF_MILLIS;
  private @Nullable RemitException nodeError;
  private @Nullable String connectionProblem;
  private volatile boolean wasSent;
  private boolean mayBeApplied;

  /** A write has a request ID in its headers. */
  Call(Transport transport, Deadline deadline, Metadata headers) {
    Deadline inherited = Context.current().getDeadline();
    this.transport = transport;
    this.deadline = inherited == null ? deadline : deadline.minimum(inherited);
    this.budgetMillis = Math.max(0, millisLeft() + 1);
    this.headers = headers;
    this.requestId = headers.get(REQUEST_ID);
  }

  /** A healthy node may hold the request for the delay. */
  <Q extends Message, A> A run(MethodDescriptor<Q, A> method, Q request, Duration delay) {
    return transport.observe(requireNonNull(method.getBareMethodName()), () -> {
      requireValidText(request);
      while (true) {
        Node node = nextNode();
        try {
          wasSent = false;
          Channel channel = ClientInterceptors.intercept(node.channel(), MetadataUtils.newAttachHeadersInterceptor(headers));
          A response = ClientCalls.blockingUnaryCall(channel, method, attemptOptions(delay), request);
          node.cooldown = null;
          return response;
        } catch (StatusRuntimeException e) {
          throwUnlessRetryable(node, RemitException.from(e));
        }
      }
    });
  }

  Node lastNode() {
    return tried.get(tried.size() - 1);
  }

  /** Protobuf would send an unpaired surrogate as "?", which names another principal or resource. */
  private static void requireValidText(Message request) {
    try {
      if (!request.getParserForType().parseFrom(request.toByteArray()).equals(request)) {
        throw RemitException.invalid("INVALID_TEXT", "the request contains a string that is not valid Unicode");
      }
    } catch (InvalidProtocolBufferException e) {
      throw RemitException.invalid("INVALID_ARGUMENT", "cannot encode the request: " + e.getMessage());
    }
  }

  private Node nextNode() {
    while (!deadline.isExpired() && !transport.nodes.isClosed() && !isCancelled()) {
      Node node = transport.nodes.next(tried);
      if (node != null) {
        tried.add(node);
        return node;
      }
      if (tried.isEmpty() && !transport.nodes.isUnresolvable()) {
        sleep(LOOKUP_POLL_MILLIS);
        continue;
      }
      transport.nodes.resolveAgain();
      sleep(Math.min(ThreadLocalRandom.current().nextLong(backoffMillis / 2, backoffMillis), millisLeft() + 1));
      tried.clear();
      attemptMillis = Math.min(2 * attemptMillis, millisLeft() + 1);
      backoffMillis = Math.min(2 * backoffMillis, MAX_BACKOFF_MILLIS);
    }
    throw giveUp();
  }

  private CallOptions attemptOptions(Duration delay) {
    var options = CallOptions.DEFAULT.withDeadline(deadline.minimum(after(delay.plusMillis(attemptMillis))));
    return requestId == null ? options : options.withStreamTracerFactory(new ClientStreamTracer.Factory() {
      @Override
      public ClientStreamTracer newClientStreamTracer(ClientStreamTracer.StreamInfo info, Metadata unused) {
        return new ClientStreamTracer() {
          @Override
          public void streamCreated(Attributes connection, Metadata unused) {
            wasSent = true;
          }
        };
      }
    });
  }

  private void throwUnlessRetryable(Node node, RemitException error) {
    if (error.is("", "DEADLINE_EXCEEDED", "CANCELLED") && NO_RESPONSE.contains(error.code())) {
      mayBeApplied |= wasSent;
      connectionProblem = node.address + ": " + error.getMessage();
      if (!isCancelled()) {
        Nodes.markFailed(node);
      }
      return;
    }
    nodeError = error.is("") ? new RemitException(error.code(), error.code().name(), error.getMessage()) : error;
    if (error.is("RATE_LIMIT_EXCEEDED")) {
      String seconds = error.metadata().getOrDefault("retry_after", "");
      long millis = 1000 * (seconds.matches("[1-9]\\d{0,8}") ? Long.parseLong(seconds) : 1);
      if (millis >= millisLeft()) {
        throw giveUp();
      }
      tried.remove(node);
      sleep(millis);
    } else if (error.code() == Code.UNAVAILABLE || error.is("NODE_BUSY")) {
      mayBeApplied |= error.is("OUTCOME_UNKNOWN");
      Nodes.markFailed(node);
    } else {
      node.cooldown = null;
      // Neither a proxy nor a node that rejects the key has looked for an earlier attempt.
      boolean isConclusive = !error.is("") && error.code() != Code.UNAUTHENTICATED && error.code() != Code.PERMISSION_DENIED;
      throw isConclusive ? nodeError : withOutcome(nodeError);
    }
  }

  private RemitException giveUp() {
    if (transport.nodes.isClosed()) {
      return withOutcome(new RemitException(Code.CANCELLED, "CLIENT_CLOSED", "the client is closed"));
    }
    if (isCancelled() && !deadline.isExpired()) {
      return withOutcome(new RemitException(Code.CANCELLED, "CANCELLED", "the call was cancelled"));
    }
    String message = "no node responded in " + budgetMillis + " ms: " + requireNonNullElse(connectionProblem, transport.nodes.lookupProblem)
        + "; check that remit is running, that the address has its gRPC port, and that the CA file is correct";
    return withOutcome(nodeError != null ? nodeError : new RemitException(Code.UNAVAILABLE, "NO_ANSWER", message));
  }

  private RemitException withOutcome(RemitException last) {
    if (!mayBeApplied || requestId == null) {
      return last;
    }
    String message = "the write may have been applied, so retry it with the same request ID: " + last.getMessage();
    return new RemitException(Code.UNAVAILABLE, "OUTCOME_UNKNOWN", message, Map.of("request_id", requestId));
  }

  private long millisLeft() {
    return deadline.timeRemaining(TimeUnit.MILLISECONDS);
  }

  static boolean isCancelled() {
    return Thread.currentThread().isInterrupted() || Context.current().isCancelled();
  }

  static Deadline after(Duration duration) {
    return Deadline.after(TimeUnit.NANOSECONDS.convert(duration), TimeUnit.NANOSECONDS);
  }

  /** Returns early, with the flag set, if the thread is interrupted. */
  static void sleep(long millis) {
    try {
      TimeUnit.MILLISECONDS.sleep(millis);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
