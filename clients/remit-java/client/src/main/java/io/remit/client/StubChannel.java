package io.remit.client;

import static java.util.Objects.requireNonNullElse;

import access.v1.AccessServiceOuterClass.StopOnResourceRequest;
import access.v1.AccessServiceOuterClass.StopPrincipalRequest;
import changes.v1.ChangesServiceOuterClass.ApplyRequest;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Message;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptors.CheckedForwardingClientCall;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.Status.Code;
import io.grpc.StatusException;
import java.time.Duration;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import permio.history.v1.HistoryServiceOuterClass.AwaitChangeRequest;
import permio.history.v1.HistoryServiceOuterClass.PollEventsRequest;
import permio.history.v1.HistoryServiceOuterClass.PollTenantEventsRequest;
import permio.organisation.v1.OrganisationServiceGrpc;
import permio.organisation.v1.OrganisationServiceOuterClass.WhoAmIRequest;
import permio.permissions.v1.Permissions.Consistency;

/** Gives generated stubs the client's failover and revision tokens. */
final class StubChannel extends Channel {
  /** Elsewhere, an empty project can mean the organisation, or be a mistake in a deletion. */
  private static final Pattern PROJECT_METHOD = Pattern.compile("(permissions|access|changes|history)\\.v1\\..*");
  /** These change nothing, even if their request has no consistency. */
  private static final Pattern READ_METHOD = Pattern.compile(".*/(Get|List|WhoAmI|Poll|Await|Try|Check)\\w*");
  private static final Duration POLL_TIME = Duration.ofSeconds(20);

  private final Remit remit;

  StubChannel(Remit remit) {
    this.remit = remit;
  }

  @Override
  public String authority() {
    return remit.transport.settings.addresses().get(0).toString();
  }

  @Override
  @SuppressWarnings("unchecked")
  public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
    if (method.getType() == MethodDescriptor.MethodType.UNARY) {
      return (ClientCall<Q, A>) new UnaryCall((MethodDescriptor<Message, Message>) method, options);
    }
    try {
      var probe = new Call(remit.transport, Call.after(remit.timeout), new Metadata());
      probe.run(OrganisationServiceGrpc.getWhoAmIMethod(), WhoAmIRequest.getDefaultInstance(), Duration.ZERO);
      return new CheckedForwardingClientCall<>(probe.lastNode().channel().newCall(method, options)) {
        @Override
        protected void checkedStart(Listener<A> listener, Metadata headers) throws StatusException {
          try {
            rejectCredentials(headers, options);
          } catch (RemitException e) {
            throw statusOf(e).asException();
          }
          delegate().start(listener, headers);
        }
      };
    } catch (RemitException e) {
      throw statusOf(e).asRuntimeException();
    }
  }

  private static Status statusOf(Throwable e) {
    return (e instanceof RemitException own ? own.code().toStatus() : Status.INTERNAL).withDescription(e.getMessage()).withCause(e);
  }

  private static void rejectCredentials(Metadata headers, CallOptions options) {
    if (options.getCredentials() != null || headers.containsKey(Call.AUTHORIZATION)) {
      throw RemitException.invalid("INVALID_ARGUMENT", "the channel sends the client's API key: for other credentials, build a client");
    }
  }

  private Message invoke(MethodDescriptor<Message, Message> method, Message request, Metadata headers, CallOptions options) {
    rejectCredentials(headers, options);
    if ("".equals(Fields.get(request, "project_name")) && PROJECT_METHOD.matcher(method.getFullMethodName()).matches()) {
      request = Fields.with(request, "project_name", remit.project());
    }
    Duration delay = expectedDelay(request);
    Deadline deadline = requireNonNullElse(options.getDeadline(), Call.after(remit.timeout.plus(delay.multipliedBy(2))));
    if (Fields.get(request, "consistency") instanceof EnumValueDescriptor level && Fields.get(request, "token") instanceof String token) {
      boolean isConsistent = remit.isConsistent || level.getNumber() == Consistency.FULLY_CONSISTENT_VALUE;
      return new Read(remit.transport, token.isEmpty() ? remit.atLeast : token, isConsistent, remit.freshMapping, deadline)
          .send(method, Fields.with(request, "consistency", Consistency.CONSISTENCY_UNSPECIFIED), headers);
    }
    boolean isWrite = !Objects.equals(Fields.get(request, "dry_run"), true) && !READ_METHOD.matcher(method.getFullMethodName()).matches();
    if (isWrite && !headers.containsKey(Call.REQUEST_ID)) {
      headers.put(Call.REQUEST_ID, UUID.randomUUID().toString());
    }
    Message response = new Call(remit.transport, deadline, headers).run(method, request, delay);
    if (isWrite && !Fields.token(response).isEmpty()) {
      remit.transport.keep(Fields.token(response));
    }
    return response;
  }

  static boolean isLongPoll(Object request) {
    return request instanceof PollEventsRequest || request instanceof PollTenantEventsRequest || request instanceof AwaitChangeRequest;
  }

  private static Duration expectedDelay(Message request) {
    if (isLongPoll(request)) {
      return POLL_TIME;
    }
    if (request instanceof StopPrincipalRequest || request instanceof StopOnResourceRequest) {
      return Transaction.EVERYWHERE_DELAY;
    }
    return request instanceof ApplyRequest apply ? Transaction.delayOf(apply.getChangesCount(), apply.getEverywhere()) : Duration.ZERO;
  }

  private final class UnaryCall extends ClientCall<Message, Message> {
    private final MethodDescriptor<Message, Message> method;
    private final CallOptions options;
    private final Context.CancellableContext context = Context.current().withCancellation();
    private final CompletableFuture<Message> sent = new CompletableFuture<>();

    UnaryCall(MethodDescriptor<Message, Message> method, CallOptions options) {
      this.method = method;
      this.options = options;
    }

    @Override
    public void start(Listener<Message> listener, Metadata headers) {
      // A blocking stub waits for tasks in the executor of its options.
      Executor callbacks = Context.current().fixedContextExecutor(requireNonNullElse(options.getExecutor(), Nodes.BACKGROUND));
      var unused = sent.thenApplyAsync(request -> invoke(method, request, headers, options), context.fixedContextExecutor(Nodes.BACKGROUND))
          .whenCompleteAsync((response, failure) -> {
            context.close();
            Status status = failure == null ? deliver(listener, response) : statusOf(requireNonNullElse(failure.getCause(), failure));
            listener.onClose(status, new Metadata());
          }, callbacks);
    }

    private static Status deliver(Listener<Message> listener, Message response) {
      try {
        listener.onHeaders(new Metadata());
        listener.onMessage(response);
        return Status.OK;
      } catch (RuntimeException e) {
        return statusOf(e);
      }
    }

    @Override
    public void sendMessage(Message request) {
      sent.complete(request);
    }

    @Override
    public void cancel(@Nullable String message, @Nullable Throwable cause) {
      context.cancel(cause);
      sent.completeExceptionally(new RemitException(Code.CANCELLED, "CANCELLED", "the call was cancelled"));
    }

    @Override
    public void request(int messages) {}

    @Override
    public void halfClose() {}
  }
}
