package io.remit.client;

import access.v1.AccessServiceOuterClass.DenialCause;
import access.v1.AccessServiceOuterClass.ExplainResponse;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The decision of a check, with its cause. Printing it, or returning it from a controller, reveals only what the denied user may see. */
public final class ExplainedDecision {
  private static final String GENERIC_DENIAL = "You do not have permission to do this.";

  /**
   * For logs and support staff, and never for the denied user: it can name secret resources, groups and rules.
   *
   * @param code that of the cause, or {@code ACCESS_CHANGED}, {@code CAUSE_UNKNOWN}, {@code KEY_CANNOT_EXPLAIN}, {@code ROW_NOT_FOUND} or
   *     {@code SHADOW_MODE} if remit has none for the decision. Like the message, it is empty if remit explains an allowed check
   * @param message one sentence with display names
   * @param explanation null unless remit has explained this decision
   */
  public record StaffDetails(String code, String message, @Nullable ExplainResponse explanation) {}

  private final boolean allowed;
  private final String publicMessage;
  /** It is transient and has no bean getter, so that serializers omit it. */
  private final transient StaffDetails details;

  private ExplainedDecision(boolean allowed, String publicMessage, StaffDetails details) {
    this.allowed = allowed;
    this.publicMessage = publicMessage;
    this.details = details;
  }

  /** Explains the first of a row's states that has the check's decision. It never overrules the check. */
  static ExplainedDecision of(boolean allowed, List<Check> states, Function<Check, ExplainResponse> explain) {
    if (states.isEmpty() && !allowed) {
      return withoutCause(allowed, new StaffDetails("ROW_NOT_FOUND", "The row does not exist, or its columns form no valid path.", null));
    }
    for (Check state : states) {
      ExplainResponse explanation;
      try {
        explanation = explain.apply(state);
      } catch (RemitException failure) {
        return unexplained(allowed, failure);
      }
      if (explanation.getAllowed() == allowed) {
        return of(explanation);
      }
    }
    return withoutCause(allowed, new StaffDetails("ACCESS_CHANGED", "Access has changed since the check.", null));
  }

  private static ExplainedDecision of(ExplainResponse explanation) {
    if (explanation.getAllowed()) {
      return withoutCause(true, new StaffDetails("", "", explanation));
    }
    if (!explanation.hasCause()) {
      return withoutCause(false, new StaffDetails("CAUSE_UNKNOWN", "The node reports no cause: upgrade every node.", explanation));
    }
    DenialCause cause = explanation.getCause();
    String publicMessage = cause.getPublicMessage().isEmpty() ? GENERIC_DENIAL : cause.getPublicMessage();
    return new ExplainedDecision(false, publicMessage, new StaffDetails(cause.getCode(), cause.getMessage(), explanation));
  }

  static ExplainedDecision inShadowMode(boolean allowed) {
    return withoutCause(allowed, new StaffDetails("SHADOW_MODE", "The previous system decides in shadow mode.", null));
  }

  static ExplainedDecision unexplained(boolean allowed) {
    return withoutCause(allowed, new StaffDetails("CAUSE_UNKNOWN", "This authorizer cannot explain its decisions.", null));
  }

  /** Throws the failure, unless the key lacks an admin permission. That would turn every denial into an outage. */
  private static ExplainedDecision unexplained(boolean allowed, RemitException failure) {
    if (!failure.reason().equals("PERMISSION_MISSING")) {
      throw failure;
    }
    String message = "The API key needs the admin role viewer to explain a check. "
        + "Create such a key: remit key create NAME --admin-role viewer";
    return withoutCause(allowed, new StaffDetails("KEY_CANNOT_EXPLAIN", message, null));
  }

  private static ExplainedDecision withoutCause(boolean allowed, StaffDetails details) {
    return new ExplainedDecision(allowed, allowed ? "" : GENERIC_DENIAL, details);
  }

  /** Reports whether the check is allowed. */
  public boolean isAllowed() {
    return allowed;
  }

  /** Returns the only part that is safe to show to the denied user. It is empty if the check is allowed. */
  public String getPublicMessage() {
    return publicMessage;
  }

  /** Returns what the denied user must not see. */
  public StaffDetails staffOnly() {
    return details;
  }

  /** Returns the public message. */
  @Override
  public String toString() {
    return publicMessage;
  }
}
