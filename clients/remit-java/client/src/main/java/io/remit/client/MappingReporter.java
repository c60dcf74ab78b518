package io.remit.client;

import com.google.protobuf.Message;
import io.grpc.Status.Code;
import java.lang.System.Logger.Level;

/** Reports a mapping that an authorizer does not wait for. It only logs, because installing a mapping would otherwise be an outage. */
final class MappingReporter {
  private static final String ADVICE = "remove remit.freshness.enabled=false, or call authorizer instead of authorizerWithoutFreshness";
  private static final String IN_PRODUCTION =
      "the project has a mapping, but the authorizer has no database, so it can allow access that was just revoked: " + ADVICE;
  private static final String IN_TESTS = "@RemitTest has a mapping, but the authorizer has no database, so it does not see this test's "
      + "rows: " + ADVICE + "; in a slice without a DataSource, omit the mapping and grant access in the test";

  private final String project;
  private final LogLimit limit = new LogLimit();
  private volatile boolean hasMapping;

  MappingReporter(Settings settings) {
    this.project = settings.project();
  }

  /** A test fails instead, because it would not see its rows. */
  static RemitException ignoredInTest() {
    return new RemitException(Code.INVALID_ARGUMENT, "INVALID_SETTING", IN_TESTS);
  }

  /** Remembers what a response says about the client's own project. A stub can ask about another. */
  void note(Message request, Message response) {
    if (Fields.get(response, "has_mapping") instanceof Boolean flag && project.equals(Fields.get(request, "project_name"))) {
      hasMapping = flag;
    }
  }

  /** Follows a call of an authorizer that has no database. */
  void reportIfMapped() {
    if (hasMapping && limit.tryAcquire()) {
      Remit.LOG.log(Level.ERROR, IN_PRODUCTION);
    }
  }
}
