package io.remit.spring;

import access.v1.AccessServiceOuterClass.BatchCheckRequest;
import access.v1.AccessServiceOuterClass.BatchCheckResponse;
import access.v1.AccessServiceOuterClass.DenialCause;
import access.v1.AccessServiceOuterClass.ExplainRequest;
import access.v1.AccessServiceOuterClass.ExplainResponse;
import access.v1.AccessServiceOuterClass.Expression;
import access.v1.AccessServiceOuterClass.GetListFilterRequest;
import access.v1.AccessServiceOuterClass.GetListFilterResponse;
import access.v1.AccessServiceOuterClass.Operator;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.remit.client.RemitBuilder;
import io.remit.client.RemitException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.List;
import org.jspecify.annotations.Nullable;
import permio.permissions.v1.Permissions.CheckPermissionRequest;
import permio.permissions.v1.Permissions.CheckPermissionResponse;

/** Responds in place of remit to a client without a key, which never connects. Checks are denied, lists are empty, and the rest fails. */
record DenyingNode(String explanation) implements ClientInterceptor {
  static final String REASON = "NO_API_KEY";
  private static final Logger LOG = System.getLogger(DenyingNode.class.getName());

  static void install(RemitBuilder builder, boolean isSlice) {
    String explanation = isSlice
        ? "this test slice has no remit node, so every check is denied: add @RemitTest"
        : "remit has no API key, so every check is denied: set REMIT_KEY or, in a test, add @RemitTest";
    // The builder needs valid settings, although no call gets past the interceptor.
    builder.addresses(List.of("127.0.0.1:7601")).key("none").caFile(null).tls(false).tlsCredentials(null);
    builder.interceptor(new DenyingNode(explanation));
  }

  @Override
  public <Q, A> ClientCall<Q, A> interceptCall(MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
    return new ClientCall<>() {
      private Listener<A> listener = new Listener<>() {};

      @Override
      public void start(Listener<A> listener, Metadata headers) {
        this.listener = listener;
      }

      @Override
      @SuppressWarnings("unchecked") // each request has one type of response
      public void sendMessage(Q request) {
        listener.onMessage((A) denialOf(request));
        LOG.log(Level.WARNING, explanation);
        listener.onClose(Status.OK, new Metadata());
      }

      @Override
      public void request(int messages) {}

      @Override
      public void halfClose() {}

      @Override
      public void cancel(@Nullable String message, @Nullable Throwable cause) {}
    };
  }

  private Object denialOf(Object request) {
    if (request instanceof CheckPermissionRequest) {
      return CheckPermissionResponse.getDefaultInstance();
    }
    if (request instanceof BatchCheckRequest batch) {
      var response = BatchCheckResponse.newBuilder();
      batch.getChecksList().forEach(check -> response.addResultsBuilder().setAllowed(false));
      return response.build();
    }
    if (request instanceof ExplainRequest) {
      return ExplainResponse.newBuilder().setCause(DenialCause.newBuilder().setCode(REASON).setMessage(explanation)).build();
    }
    if (request instanceof GetListFilterRequest list) {
      return list.hasSearchIndex() ? emptySearchFilter(list.getSearchIndex().getStore()) : emptyFilter();
    }
    throw new RemitException(Status.Code.FAILED_PRECONDITION, REASON, explanation);
  }

  private static GetListFilterResponse emptyFilter() {
    var never = Expression.newBuilder().setOperator(Operator.NEVER);
    return GetListFilterResponse.newBuilder().setFilter(never).setCandidates(never).build();
  }

  private GetListFilterResponse emptySearchFilter(String store) {
    String never = switch (store) {
      case "opensearch" -> "{\"match_none\":{}}";
      case "qdrant" -> "{\"must\":[{\"has_id\":[]}]}";
      default -> throw new RemitException(Status.Code.FAILED_PRECONDITION, REASON, explanation);
    };
    return GetListFilterResponse.newBuilder().setSearchFilter(never).build();
  }
}
