package io.remit.tests;

import static io.remit.tests.Support.POLICY;
import static io.remit.tests.Support.issue;
import static io.remit.tests.Support.reasonOf;
import static io.remit.tests.Types.ISSUE_READ;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import access.v1.AccessServiceOuterClass.Operator;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.remit.client.Authorizer;
import io.remit.client.Changes;
import io.remit.client.Check;
import io.remit.client.Database;
import io.remit.client.Remit;
import io.remit.client.RemitBuilder;
import io.remit.client.SearchIndex;
import io.remit.client.Subject;
import io.remit.junit.RemitNode;
import io.remit.junit.RemitTest;
import io.remit.spring.AuthorizerCustomizer;
import io.remit.spring.Authorizers;
import io.remit.spring.RemitAutoConfiguration;
import io.remit.spring.RemitPermissionEvaluator;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.access.PermissionEvaluator;
import org.springframework.security.access.expression.DenyAllPermissionEvaluator;
import org.springframework.security.access.hierarchicalroles.RoleHierarchy;
import org.springframework.security.access.hierarchicalroles.RoleHierarchyImpl;
import org.springframework.security.access.prepost.PreAuthorize;
import org.springframework.security.authentication.TestingAuthenticationToken;
import org.springframework.security.config.annotation.method.configuration.EnableMethodSecurity;
import org.springframework.security.core.Authentication;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.TestContextManager;
import org.springframework.web.context.request.RequestContextHolder;
import org.springframework.web.context.request.ServletRequestAttributes;

@RemitTest(policy = POLICY)
class AutoConfigurationTest {
  private final ApplicationContextRunner runner;

  static class Service {
    @PreAuthorize("hasRole('USER') and hasPermission(#target, 'issue.read')")
    boolean read(Object target) {
      return true;
    }
  }

  @EnableMethodSecurity
  static class Migration {
    @Bean
    PermissionEvaluator evaluator(Authorizers authorizers) {
      return new RemitPermissionEvaluator(authorizers, new DenyAllPermissionEvaluator() {
        @Override
        public boolean hasPermission(Authentication user, Object target, Object permission) {
          return true;
        }
      });
    }
  }

  AutoConfigurationTest(RemitNode node) {
    runner = new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(RemitAutoConfiguration.class))
        .withBean(RemitBuilder.Customizer.class, () -> node, bean -> bean.setDestroyMethodName("")).withBean(Service.class)
        .withBean(RoleHierarchy.class, () -> RoleHierarchyImpl.fromHierarchy("ROLE_ADMIN > ROLE_USER"))
        .withPropertyValues("remit.freshness.enabled=false");
    SecurityContextHolder.getContext().setAuthentication(new TestingAuthenticationToken("a", "", "ROLE_ADMIN"));
  }

  @AfterEach
  void signOut() {
    SecurityContextHolder.clearContext();
  }

  @Test
  void freshnessIsNeverDroppedSilently() {
    runner.withPropertyValues("remit.freshness.enabled=true")
        .run(context -> assertThat(context).getFailure().hasStackTraceContaining("remit.freshness.enabled=false"));
  }

  @Test
  void aMissingKeyFailsTheStartOrDenies() {
    var keyless = new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(RemitAutoConfiguration.class));
    keyless.run(context -> assertThat(context).getFailure().hasStackTraceContaining("API key is missing"));
    keyless.withPropertyValues("remit.require-key=false", "remit.addr=unset").run(context -> {
      Authorizer authorizer = context.getBean(Authorizer.class);
      Remit remit = context.getBean(Remit.class);
      Check check = ISSUE_READ.on(issue(23, 1));
      assertThat(Logs.of("io.remit.spring.DenyingNode", () -> assertThat(authorizer.check(check)).isFalse())).contains("set REMIT_KEY");
      assertThat(authorizer.listFilter(ISSUE_READ.below("/ws/23").withFixed("id", 1)).tree().getOperator()).isEqualTo(Operator.NEVER);
      assertThat(remit.check(Subject.EVERYONE, check)).isFalse();
      assertThat(authorizer.explain(check).staffOnly().message()).contains("set REMIT_KEY");
      assertThat(reasonOf(() -> remit.transaction().add(Changes.link("/a", "/b")).commit())).isEqualTo("NO_API_KEY");
    });
  }

  @Test
  void withoutAKeyASearchGetsTheFilterOfAUserWithoutAccess(Remit remit) {
    var keyless = new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(RemitAutoConfiguration.class));
    keyless.withPropertyValues("remit.require-key=false").run(context -> {
      Authorizer authorizer = context.getBean(Authorizer.class);
      var listing = ISSUE_READ.below("/ws/23");
      for (SearchIndex index : List.of(new SearchIndex("opensearch"), Support.QDRANT)) {
        assertThat(authorizer.searchFilter(listing, index).json()).isEqualTo(remit.searchFilter(Subject.EVERYONE, listing, index).json());
      }
      assertThat(authorizer.listPage(listing, Support.searchFor(issue(23, 1)), 1, 0)).isEmpty();
      assertThat(reasonOf(() -> authorizer.searchFilter(listing, new SearchIndex("solr")))).isEqualTo("NO_API_KEY");
    });
  }

  @Test
  void aCustomizerNeverKeepsWhatItReadFromAnEndedRequest(Remit remit) {
    remit.transaction().add(Changes.grantRole("user:a", Types.Roles.MAINTAINER, "/ws/24")).commit();
    AuthorizerCustomizer overtaken = (authorizer, user) -> {
      if (RequestContextHolder.getRequestAttributes() instanceof ServletRequestAttributes current) {
        current.requestCompleted();
        authorizer.value("mfa", true); // of the next user of the recycled request
      }
    };
    var attributes = new ServletRequestAttributes(new MockHttpServletRequest());
    RequestContextHolder.setRequestAttributes(attributes);
    try {
      runner.withBean(AuthorizerCustomizer.class, () -> overtaken).run(context -> {
        Check check = ISSUE_READ.on(issue(24, 1));
        assertThat(context.getBean(Authorizer.class).check(check)).isFalse();
        assertThat(context.getBean(Authorizer.class).check(check.withValue("mfa", true))).isTrue();
        assertThat(RequestContextHolder.getRequestAttributes()).isSameAs(attributes);
      });
    } finally {
      RequestContextHolder.resetRequestAttributes();
    }
  }

  @Test
  void aStalenessBoundIsValidatedAndMeasured() {
    Database behind = query -> """
        {"token": "t", "pending": true, "revoking": true, "recent": true, "scope": "/", "horizon": "{\\"stale_seconds\\": 5}"}""";
    var bounded = runner.withBean(Database.class, () -> behind).withBean(SimpleMeterRegistry.class)
        .withPropertyValues("remit.freshness.enabled=true", "remit.freshness.max-wait=0s", "remit.freshness.max-staleness=60s");
    bounded.run(context -> {
      assertThat(context.getBean(Authorizer.class).refresh("/")).isFalse();
      assertThat(context.getBean(SimpleMeterRegistry.class).timer("remit.client.staleness").count()).isOne();
    });
    bounded.withPropertyValues("remit.freshness.allow-stale=true")
        .run(context -> assertThat(context).getFailure().hasStackTraceContaining("cannot be combined"));
    bounded.withPropertyValues("remit.freshness.max-staleness=-1s")
        .run(context -> assertThat(context).getFailure().hasStackTraceContaining("invalid remit.freshness.max-staleness"));
  }

  @Test
  void keepsTheRoleHierarchyAndRejectsOtherTargets(Remit remit) {
    remit.transaction().add(Changes.grantRole("staff:a", Types.Roles.READER, "/ws/20")).commit();
    runner.withPropertyValues("remit.principal-prefix=staff:").run(context -> {
      Service service = context.getBean(Service.class);
      assertThat(service.read(issue(20, 1))).isTrue();
      assertThat(reasonOf(() -> service.read("/ws/20"))).isEqualTo("INVALID_ROW");
      assertThatThrownBy(() -> service.read(null)).isInstanceOf(AccessDeniedException.class);
    });
  }

  @Test
  void shadowModeNeedsNoUser() {
    signOut();
    Check check = ISSUE_READ.on(issue(22, 1));
    runner.withPropertyValues("remit.shadow=true").run(context -> {
      context.getBean(Authorizer.class).require(check.expecting(true));
      assertThatThrownBy(() -> context.getBean(Authorizer.class).check(check)).hasMessageContaining("no user");
    });
    runner.run(context ->
        assertThatThrownBy(() -> context.getBean(Authorizer.class).check(check.expecting(true))).hasMessageContaining("no user"));
  }

  @RemitTest(policy = POLICY)
  @ContextConfiguration(classes = OwnClient.class)
  static class OwnClient {
    @Bean
    Remit own() {
      return Remit.builder().key("production").build();
    }
  }

  @Test
  void theFixtureRejectsAClientThatItCannotRedirect() {
    assertThatThrownBy(new TestContextManager(OwnClient.class).getTestContext()::getApplicationContext)
        .hasStackTraceContaining("cannot redirect the bean own");
  }

  @Test
  void thePreviousEvaluatorDecidesOnlyInShadowMode(RemitNode node) {
    runner.withUserConfiguration(Migration.class).withPropertyValues("remit.shadow=true").run(context -> {
      await().pollInSameThread().atMost(Duration.ofMinutes(1)).untilAsserted(() -> {
        context.getBean(Service.class).read(issue(21, 1));
        assertThatThrownBy(() -> node.cli("mismatches")).hasMessageContaining("/ws/21/issue/1");
      });
      assertThat(context.getBean(Authorizer.class).check(ISSUE_READ.on(issue(21, 1)))).isFalse();
    });
    runner.withUserConfiguration(Migration.class).run(context -> {
      assertThatThrownBy(() -> context.getBean(Service.class).read(issue(21, 1))).isInstanceOf(AccessDeniedException.class);
      assertThat(context.getBean(Service.class).read("not migrated")).isTrue();
    });
  }
}
