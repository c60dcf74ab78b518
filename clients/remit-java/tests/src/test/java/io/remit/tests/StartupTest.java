package io.remit.tests;

import static io.remit.tests.Board.CARD;
import static io.remit.tests.Board.CARD_EDIT;
import static io.remit.tests.Board.CARD_READ;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.remit.client.Changes;
import io.remit.client.Remit;
import io.remit.client.Resource;
import io.remit.junit.RemitNode;
import io.remit.junit.RemitTest;
import io.remit.spring.Authorizers;
import io.remit.spring.RemitAutoConfiguration;
import io.remit.spring.RemitPermissionEvaluator;
import io.remit.spring.RowBinding;
import io.remit.spring.jpa.EntityBinding;
import io.remit.tests.Board.Card;
import io.remit.tests.Board.State;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import java.util.logging.SimpleFormatter;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.security.access.PermissionEvaluator;
import org.springframework.security.access.expression.DenyAllPermissionEvaluator;
import org.springframework.security.access.prepost.PostAuthorize;
import org.springframework.security.access.prepost.PreAuthorize;
import org.springframework.security.authentication.TestingAuthenticationToken;

/** Bindings in contexts without JPA, and what is reported at startup. */
@RemitTest
class StartupTest {
  record TeamSummary(int id) {}

  record Summary(long id, long orgId, TeamSummary team, State state) {}

  static class Correct {
    @PreAuthorize("hasRole('ADMIN') or hasPermission(#card, 'read') or @other.hasPermission(#card, 'theirs')")
    public void read(Summary card) {}

    @PreAuthorize("hasPermission(#card, #permission) and hasPermission(#resource, 'edit')")
    public void computed(Summary card, Resource resource, String permission) {}
  }

  static class Misspelt {
    @PreAuthorize("isAuthenticated() and hasPermission(#card, 'raed')")
    public void read(Summary card) {}

    @PostAuthorize("hasPermission(returnObject, 'eidt')")
    public Optional<Summary> find() { return Optional.empty(); }

    @PreAuthorize("hasPermission(#id, 'card', 'delte')")
    public void delete(long id) {}
  }

  static class Unbound {
    @PreAuthorize("hasPermission(#card, 'rd') or hasPermission(#id, 'crad', 'read') or hasPermission(#card, 'read')")
    public void read(Board.CardWithGetters card, long id) {}
  }

  static class Migrating {
    @Bean
    PermissionEvaluator evaluator(Authorizers authorizers) {
      return new RemitPermissionEvaluator(authorizers, new DenyAllPermissionEvaluator());
    }
  }

  private final ApplicationContextRunner runner;

  StartupTest(RemitNode node) {
    Board.createPermissions(node);
    node.client().transaction().add(Changes.grantPermission("user:plain-tom", "read", "/org/1/team/1")).commit();
    runner = new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(RemitAutoConfiguration.class))
        .withPropertyValues("remit.freshness.enabled=false")
        .withBean(Remit.class, () -> node.client().atLeast("")) // closing a view does nothing
        .withBean("summaries", RowBinding.class, () -> RowBinding.of(Summary.class, CARD));
  }

  private static List<String> warningsOf(ApplicationContextRunner application) {
    var messages = new ArrayList<String>();
    Logger logger = Logger.getLogger("io.remit.spring.PermissionNames");
    var handler = new Handler() {
      @Override public void publish(LogRecord entry) { messages.add(new SimpleFormatter().formatMessage(entry)); }
      @Override public void flush() {}
      @Override public void close() {}
    };
    logger.addHandler(handler);
    try {
      application.run(context -> assertThat(context).hasNotFailed());
    } finally {
      logger.removeHandler(handler);
    }
    return messages;
  }

  @Test
  void aMisspeltPermissionOfABoundTypeFailsTheStart() {
    assertThat(warningsOf(runner.withBean(Correct.class))).isEmpty();
    runner.withBean(Misspelt.class).run(context -> assertThat(context).getFailure().hasMessageContainingAll(
        "hasPermission on Misspelt.read has the unknown permission raed: expected one of [read, edit]", "eidt", "delte"));
    assertThat(warningsOf(runner.withBean(Misspelt.class).withUserConfiguration(Migrating.class))).hasSize(3);
  }

  @Test
  void otherMistakesAreLogged() {
    assertThat(warningsOf(runner.withBean(Unbound.class))).containsExactlyInAnyOrder(
        "hasPermission on Unbound.read checks an ID of crad, which has no EntityBinding bean",
        "hasPermission on Unbound.read has the unknown permission rd: correct it, or add it to the policy");
  }

  @Test
  void anInvalidBindingFailsTheStart() {
    runner.withBean("teams", RowBinding.class, () -> RowBinding.of(TeamSummary.class, CARD))
        .run(context -> assertThat(context).getFailure().hasMessageContaining("the column org_id of TeamSummary has no attribute"));
    assertThatThrownBy(RowBinding.of(Summary.class, CARD).column("id", "state")::afterSingletonsInstantiated)
        .hasMessageContaining("is declared as int, but is a State");
    assertThatThrownBy(() -> RowBinding.of(Card.class, CARD)).hasMessageContaining("use EntityBinding");
  }

  @Test
  void anEntityBindingWithoutJpaFailsTheStart() {
    runner.withBean("cards", EntityBinding.class, Board::cards)
        .run(context -> assertThat(context).getFailure().hasMessageContaining("the context has no EntityManagerFactory"));
  }

  @Test
  void recordsAndTheEntitiesOfASliceAreCheckedAsTheyAre() {
    EntityBinding<Card, Board.CardRow> cards = Board.cards();
    var slice = runner.withPropertyValues("spring.boot.enableautoconfiguration=false");
    slice.withBean("cards", EntityBinding.class, () -> cards).run(context -> {
      var tom = new TestingAuthenticationToken("plain-tom", "", List.of());
      PermissionEvaluator evaluator = context.getBean(PermissionEvaluator.class);
      assertThat(evaluator.hasPermission(tom, new Summary(1, 1, new TeamSummary(1), State.LIVE), "read")).isTrue();
      assertThat(evaluator.hasPermission(tom, new Summary(1, 1, null, null), "read")).isFalse();

      var card = new Card();
      card.id = 1L;
      card.orgId = 1;
      card.team = new Board.Team();
      card.team.id = 1L;
      var checks = List.of(cards.on(CARD_READ, card), cards.on(CARD_EDIT, card));
      assertThat(context.getBean(Authorizers.class).of(tom).checkMany(checks)).containsExactly(true, false);
      assertThatThrownBy(() -> evaluator.hasPermission(tom, 1L, "card", "read")).hasMessageContaining("in a context with JPA");

      var unbound = new Board.CardWithGetters();
      unbound.id = 1L;
      unbound.orgId = 1;
      unbound.teamId = 1L;
      assertThatThrownBy(() -> evaluator.hasPermission(tom, unbound, "read")).hasMessageContaining("declare an EntityBinding bean");
    });
  }
}
