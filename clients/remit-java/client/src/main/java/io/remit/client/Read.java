package io.remit.client;

import static java.util.Objects.requireNonNull;

import access.v1.AccessServiceGrpc;
import access.v1.AccessServiceOuterClass.BatchCheckRequest;
import com.google.protobuf.Message;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.Status.Code;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import permio.pagination.PaginationOuterClass.PaginationRequest;
import permio.pagination.PaginationOuterClass.PaginationResponse;
import permio.permissions.v1.Permissions.Consistency;

/** One or more calls that share a deadline and a freshness. */
final class Read {
  private static final int MAX_CHECKS = 1000;
  private static final int MAX_STRINGS = 10_000;
  private static final int MAX_BYTES = 1 << 20;

  private final Transport transport;
  private final Deadline deadline;
  private final String freshMapping;
  private String token;
  private boolean isCallersToken;
  private boolean isConsistent;

  Read(Transport transport, String atLeast, boolean isConsistent, String freshMapping, Deadline deadline) {
    this.transport = transport;
    this.deadline = deadline;
    this.freshMapping = freshMapping;
    Token own = transport.latest.get();
    Token given = Token.parse(atLeast);
    boolean isSameCluster = own != null && given != null && own.cluster().equals(given.cluster());
    // Nobody knows which of two epochs is newer.
    this.isConsistent = isConsistent || (isSameCluster && !requireNonNull(own).isComparableTo(requireNonNull(given)));
    this.isCallersToken = !atLeast.isEmpty() && !(own != null && given != null && own.includes(given));
    this.token = isCallersToken || own == null ? atLeast : own.text();
  }

  <Q extends Message, A extends Message> A send(MethodDescriptor<Q, A> method, Q request) {
    return send(method, request, new Metadata());
  }

  <Q extends Message, A extends Message> A send(MethodDescriptor<Q, A> method, Q request, Metadata headers) {
    if (!freshMapping.isEmpty() && !headers.containsKey(FreshMapping.HEADER)) {
      headers.put(FreshMapping.HEADER, freshMapping);
    }
    Function<Q, A> call = fresh -> {
      A response = new Call(transport, deadline, headers).run(method, fresh, Duration.ZERO);
      transport.mappingReporter.note(fresh, response);
      return response;
    };
    if (!isConsistent) {
      try {
        return call.apply(token.isEmpty() ? request : Fields.with(request, "token", token));
      } catch (RemitException e) {
        // After a restore, only the newest state is known to be as fresh as the token.
        isConsistent = e.is("REVISION_TOKEN_EXPIRED") || (e.is("INVALID_REVISION_TOKEN") && !isCallersToken);
        if (!isConsistent) {
          throw e;
        }
      }
    }
    Token before = transport.latest.get();
    A response = call.apply(Fields.with(Fields.with(request, "token", ""), "consistency", Consistency.FULLY_CONSISTENT));
    Token now = Token.parse(Fields.token(response));
    if (now == null || !transport.latest.compareAndSet(before, now)) { // which also replaces a token that is ahead of the cluster
      transport.keep(Fields.token(response));
    }
    return response;
  }

  /** Reads a whole list, from the start again if it expires. The result has at least one page. */
  <Q extends Message, A extends Message> List<A> pages(MethodDescriptor<Q, A> method, Q request, int size) {
    var pages = new ArrayList<A>();
    var next = PaginationRequest.newBuilder().setLimit(size);
    while (pages.isEmpty() || !next.getCursor().isEmpty()) {
      try {
        A page = send(method, Fields.with(request, "pagination", next.build()));
        pages.add(page);
        next.setCursor(((PaginationResponse) requireNonNull(Fields.get(page, "pagination"))).getNextCursor());
        token = Fields.token(pages.get(0)); // the next node may lag behind this one
        isCallersToken = false;
      } catch (RemitException e) {
        if (!e.is("LIST_EXPIRED") || pages.isEmpty()) {
          throw e;
        }
        pages.clear();
        next.clearCursor();
      }
    }
    return pages;
  }

  /** Decides any number of checks, in as few batches as a node accepts. */
  List<Boolean> decide(List<Question> questions) {
    var decisions = new ArrayList<Boolean>(questions.size());
    while (decisions.size() < questions.size()) {
      BatchCheckRequest batch = batchFrom(questions, decisions.size());
      var results = send(AccessServiceGrpc.getBatchCheckMethod(), batch).getResultsList();
      if (results.size() != batch.getChecksCount()) {
        throw RemitException.unexpected("got " + results.size() + " results for " + batch.getChecksCount() + " checks");
      }
      for (var result : results) {
        if (result.hasError()) {
          var error = result.getError();
          Code code = Status.fromCodeValue(error.getCode()).getCode();
          throw new RemitException(code, error.getReason(), error.getMessage(), error.getMetadataMap()).with("question", decisions.size());
        }
        decisions.add(observed(result.getAllowed()));
      }
    }
    return decisions;
  }

  boolean observed(boolean isAllowed) {
    transport.settings.observers().forEach(observer -> observer.onDecision(isAllowed));
    return isAllowed;
  }

  private BatchCheckRequest batchFrom(List<Question> questions, int first) {
    var batch = BatchCheckRequest.newBuilder().setProjectName(transport.settings.project());
    long strings = 0;
    long bytes = 0;
    for (Question question : questions.subList(first, Math.min(questions.size(), first + MAX_CHECKS))) {
      var message = question.message(first + batch.getChecksCount());
      strings += 5L + message.getGroupsCount() + 3L * message.getValuesCount() + 3L * message.getParentsCount();
      bytes += message.getSerializedSize();
      if (batch.getChecksCount() > 0 && (strings > MAX_STRINGS || bytes > MAX_BYTES)) {
        break;
      }
      batch.addChecks(message);
    }
    return batch.build();
  }
}
