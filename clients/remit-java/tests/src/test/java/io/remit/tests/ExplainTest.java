package io.remit.tests;

import static io.remit.tests.Support.JSON;
import static io.remit.tests.Support.POLICY;
import static io.remit.tests.Support.issue;
import static io.remit.tests.Support.reasonOf;
import static io.remit.tests.Types.ISSUE_EDIT;
import static io.remit.tests.Types.ISSUE_READ;
import static org.assertj.core.api.Assertions.assertThat;

import access.v1.AccessServiceOuterClass.DenialCause;
import access.v1.AccessServiceOuterClass.Holder;
import io.remit.client.Authorizer;
import io.remit.client.Changes;
import io.remit.client.Check;
import io.remit.client.ExplainedDecision;
import io.remit.client.Remit;
import io.remit.client.Subject;
import io.remit.junit.RemitTest;
import io.remit.tests.Support.PlainIssue;
import java.beans.IntrospectionException;
import java.beans.Introspector;
import java.beans.PropertyDescriptor;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

@RemitTest(policy = POLICY)
class ExplainTest {
  private static final Subject ANNA = Subject.of("user:explained");
  private final Remit remit;

  ExplainTest(Remit remit) {
    this.remit = remit.withTimeout(Duration.ofMinutes(1));
  }

  @Test
  void aRowIsExplainedAsItIsChecked() {
    remit.transaction()
        .add(Changes.grantRole("user:explained", Types.Roles.READER, "/ws/61/team/a"))
        .add(Changes.grantRole("agent:explained", Types.Roles.READER, "/ws/62"))
        .commit();
    Check otherTeam = ISSUE_READ.on(new PlainIssue(61L, 7L, "b", false, null));
    assertExplained(ANNA, ISSUE_READ.on(issue(61, 7)), "");
    assertExplained(ANNA, ISSUE_READ.on(new PlainIssue(61L, 7L, "a", true, null)), "CONDITION_NOT_MET");
    assertExplained(ANNA, otherTeam, "NOT_GRANTED");
    assertExplained(ANNA, otherTeam.withParent("/ws/61/team/a"), "");
    assertExplained(ANNA.withActor("agent:explained"), ISSUE_READ.on(issue(61, 7)), "NOT_GRANTED");
  }

  private void assertExplained(Subject subject, Check check, String code) {
    Authorizer authorizer = remit.authorizerWithoutFreshness(subject).build();
    for (ExplainedDecision why : List.of(authorizer.explain(check), check.explain(remit, subject))) {
      assertThat(why.isAllowed()).isEqualTo(code.isEmpty());
      assertThat(why.staffOnly().code()).isEqualTo(code);
      DenialCause cause = why.staffOnly().explanation().getCause();
      assertThat(why.staffOnly().message()).isEqualTo(cause.getMessage());
      assertThat(why).hasToString(cause.getPublicMessage());
      assertThat(JSON.toJsonTree(why).getAsJsonObject().keySet()).containsExactly("allowed", "publicMessage");
    }
  }

  @Test
  void theAuthorizersValuesAndDecisionsApply() {
    remit.transaction().add(Changes.grantRole("user:explained", Types.Roles.MAINTAINER, "/ws/63")).commit();
    Authorizer authorizer = remit.authorizerWithoutFreshness(ANNA).value("mfa", true).build();
    Check check = ISSUE_EDIT.on(issue(63, 7));
    assertThat(authorizer.explain(check).staffOnly().explanation().getSourcesCount()).isOne();

    remit.transaction().add(Changes.revokeRole("user:explained", Types.Roles.MAINTAINER, "/ws/63")).commit();
    ExplainedDecision remembered = authorizer.explain(check);
    assertThat(remembered.isAllowed()).isTrue();
    assertThat(remembered.staffOnly().code()).isEqualTo("ACCESS_CHANGED");
    authorizer.refresh();
    assertThat(authorizer.explain(check).staffOnly().code()).isEqualTo("GRANT_REVOKED");
    assertThat(reasonOf(() -> authorizer.explain(ISSUE_EDIT.on(new PlainIssue(63L, null, "a", false, null))))).isEqualTo("INVALID_ROW");
  }

  /** Jackson finds the same properties. */
  @Test
  void onlyThePublicPartIsABeanProperty() throws IntrospectionException {
    assertThat(Introspector.getBeanInfo(ExplainedDecision.class, Object.class).getPropertyDescriptors())
        .extracting(PropertyDescriptor::getName)
        .containsExactly("allowed", "publicMessage");
  }

  @Test
  void aPrefixLimitsTheHolders() {
    remit.transaction()
        .add(Changes.grantPermission("link:1", "issue.edit", "/ws/64"))
        .add(Changes.grantPermission("user:1", "issue.edit", "/ws/64"))
        .commit();
    assertThat(remit.who(ISSUE_EDIT.on(issue(64, 7)), "user:").getHoldersList()).map(Holder::getPrincipalId).containsExactly("user:1");
  }
}
