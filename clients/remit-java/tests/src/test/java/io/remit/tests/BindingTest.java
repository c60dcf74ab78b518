package io.remit.tests;

import static io.remit.tests.Board.CARD;
import static io.remit.tests.Board.CARD_EDIT;
import static io.remit.tests.Board.CARD_READ;
import static io.remit.tests.Board.COMMENT;
import static io.remit.tests.Board.LABEL;
import static io.remit.tests.Support.reasonOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.springframework.security.test.web.servlet.request.SecurityMockMvcRequestPostProcessors.csrf;
import static org.springframework.security.test.web.servlet.request.SecurityMockMvcRequestPostProcessors.user;
import static org.springframework.security.test.web.servlet.setup.SecurityMockMvcConfigurers.springSecurity;
import static org.springframework.test.web.servlet.request.MockMvcRequestBuilders.get;
import static org.springframework.test.web.servlet.request.MockMvcRequestBuilders.put;

import com.zaxxer.hikari.HikariDataSource;
import io.remit.client.Authorizer;
import io.remit.client.Changes;
import io.remit.client.Check;
import io.remit.client.KeysetPage;
import io.remit.client.Remit;
import io.remit.client.RemitException;
import io.remit.client.ResourceType;
import io.remit.client.Search;
import io.remit.client.Subject;
import io.remit.junit.RemitNode;
import io.remit.junit.RemitTest;
import io.remit.spring.Authorizers;
import io.remit.spring.RemitAutoConfiguration;
import io.remit.spring.jpa.EntityBinding;
import io.remit.tests.Board.Bug;
import io.remit.tests.Board.Card;
import io.remit.tests.Board.CardRow;
import io.remit.tests.Board.CardWithGetters;
import io.remit.tests.Board.Comment;
import io.remit.tests.Board.LabelKey;
import io.remit.tests.Board.State;
import io.remit.tests.Board.Team;
import io.remit.tests.BoardVariants.CascadingComment;
import io.remit.tests.BoardVariants.DerivedLabel;
import io.remit.tests.BoardVariants.FilteredCard;
import io.remit.tests.BoardVariants.FixedCard;
import io.remit.tests.BoardVariants.KeyedLabel;
import io.remit.tests.BoardVariants.NamedCard;
import io.remit.tests.BoardVariants.ObservedCard;
import io.remit.tests.BoardVariants.ObservedComment;
import io.remit.tests.BoardVariants.Place;
import io.remit.tests.BoardVariants.PlacedCard;
import io.remit.tests.BoardVariants.TitledCard;
import io.remit.tests.BoardVariants.TitledLabel;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.PersistenceContext;
import jakarta.servlet.DispatcherType;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.hibernate.Hibernate;
import org.hibernate.SessionFactory;
import org.hibernate.stat.Statistics;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.format.FormatterRegistry;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.support.OpenEntityManagerInViewFilter;
import org.springframework.security.access.PermissionEvaluator;
import org.springframework.security.access.prepost.PreAuthorize;
import org.springframework.security.authentication.TestingAuthenticationToken;
import org.springframework.security.core.Authentication;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import org.springframework.test.web.servlet.MockMvc;
import org.springframework.test.web.servlet.RequestBuilder;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.ModelAttribute;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.context.WebApplicationContext;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;

/**
 * Ada has all of organisation 1. Tom has its team 1, and edits organisation 7. Card 3 and comment 3 belong to organisation 2. The pool has
 * one connection.
 */
@SpringBootTest(classes = BindingTest.Application.class, properties = {
    "remit.freshness.enabled=false", "spring.jpa.open-in-view=false", "spring.data.jpa.repositories.enabled=false",
    "spring.datasource.hikari.maximum-pool-size=1", "spring.jpa.properties.hibernate.generate_statistics=true",
    "spring.jpa.properties.hibernate.jpa.compliance.query=true"})
@RemitTest
class BindingTest {
  private static final String ROWS = """
      TRUNCATE board_team, board_card, board_bug, board_comment;
      INSERT INTO board_team VALUES (1, 1, false), (2, 1, false), (3, 2, false), (4, 2, true);
      INSERT INTO board_card VALUES (1, 1, 1, 'LIVE', false, 'one'), (2, 1, 2, 'LIVE', false, 'two'), (3, 2, 3, 'LIVE', false, 'theirs'),
        (4, 1, 1, 'LIVE', false, 'bug');
      INSERT INTO board_bug VALUES (4, 1);
      INSERT INTO board_comment VALUES (1, 1), (3, 3)""";

  @Configuration
  @EnableAutoConfiguration
  static class Application implements WebMvcConfigurer {
    @PersistenceContext EntityManager entities;

    @Bean static PersistenceManagedTypes managedTypes() { return Board.entities(); }
    @Bean EntityBinding<Card, CardRow> cards() { return Board.cards(); }
    @Bean EntityBinding<Bug, Object> bugs() { return Board.bugs(); }
    @Bean EntityBinding<Comment, Object> comments() { return Board.comments(); }
    @Bean Routes routes() { return new Routes(); }

    @Override
    public void addFormatters(FormatterRegistry registry) {
      registry.addConverter(String.class, Card.class, id -> entities.find(Card.class, Long.valueOf(id)));
    }
  }

  public static class Form {
    private Card card;

    public Card getCard() { return card; }
    public void setCard(Card card) { this.card = card; }
  }

  @RestController
  static class Routes {
    @PersistenceContext EntityManager entities;

    @PutMapping("/bound") @PreAuthorize("hasPermission(#card, 'edit')") @Transactional
    public void update(@RequestBody Card card) { entities.merge(card); }

    @PutMapping("/getters") @PreAuthorize("hasPermission(#card, 'edit')") @Transactional
    public void updateWithGetters(@RequestBody CardWithGetters card) { entities.merge(card); }

    @GetMapping("/bound/{card}") @PreAuthorize("hasPermission(#card, 'read')")
    public String form(@ModelAttribute("card") Card card) { return card.getTitle(); }

    @GetMapping("/forms") @PreAuthorize("hasPermission(#form.card, 'read')")
    public String nested(@ModelAttribute Form form) { return form.card.getTitle(); }

    @GetMapping("/ids/{id}") @PreAuthorize("hasPermission(#id, 'card', 'read')")
    public void byId(@PathVariable String id) {}
  }

  private static final Authentication ADA = new TestingAuthenticationToken("bound-ada", "", List.of());
  private static final Authentication TOM = new TestingAuthenticationToken("bound-tom", "", List.of());

  @Autowired WebApplicationContext context;
  @PersistenceContext EntityManager entities;
  @Autowired EntityManagerFactory factory;
  @Autowired JdbcTemplate jdbc;
  @Autowired TransactionTemplate transactions;
  @Autowired Authorizers authorizers;
  @Autowired PermissionEvaluator evaluator;
  @Autowired EntityBinding<Card, CardRow> cards;
  @Autowired EntityBinding<Bug, Object> bugs;
  @Autowired EntityBinding<Comment, Object> comments;

  @DynamicPropertySource
  static void database(DynamicPropertyRegistry properties) throws IOException {
    Postgres postgres = Postgres.create("binding");
    postgres.execute(Board.TABLES);
    postgres.execute(BoardVariants.TABLES);
    properties.add("spring.datasource.url", postgres::jdbcUrl);
  }

  @BeforeAll
  static void grant(RemitNode node) {
    Board.createPermissions(node);
    var grants = node.client().transaction();
    for (String permission : List.of("read", "edit")) {
      grants.add(Changes.grantPermission("user:bound-ada", permission, "/org/1"));
      grants.add(Changes.grantPermission("user:bound-tom", permission, "/org/1/team/1"));
    }
    grants.add(Changes.grantPermission("user:bound-tom", "edit", "/org/7"));
    grants.add(Changes.grantPermission("user:bound-cy", "read", "/org/1/card")).commit();
  }

  @BeforeEach
  void reset() {
    jdbc.execute(ROWS);
  }

  private MockMvc server(boolean isOpenInView) {
    var builder = MockMvcBuilders.webAppContextSetup(context).apply(springSecurity());
    if (isOpenInView) {
      builder.addFilter(new OpenEntityManagerInViewFilter(), "view", Map.of(), EnumSet.allOf(DispatcherType.class));
    }
    return builder.build();
  }

  private static String ask(MockMvc server, RequestBuilder request) throws Exception {
    var response = server.perform(request).andReturn().getResponse();
    return (response.getStatus() + " " + response.getContentAsString()).strip();
  }

  private String save(String route, Authentication who, String json) throws Exception {
    String body = json.replace('\'', '"');
    return ask(server(true), put(route).with(user(who.getName())).with(csrf()).contentType("application/json").content(body));
  }

  private String stored(long id) {
    return jdbc.queryForObject("SELECT concat_ws(' ', org_id, team_id, title) FROM board_card WHERE id = ?", String.class, id);
  }

  @Test
  void aRequestBodyNeedsAccessToBothStates() throws Exception {
    String route = "/bound";
    assertThat(save(route, ADA, "{'id': 3, 'orgId': 1, 'title': 'taken'}")).as("taking another tenant's row").isEqualTo("403");
    assertThat(save(route, ADA, "{'id': 1, 'orgId': 2, 'title': 'given'}")).as("moving a row to another tenant").isEqualTo("403");
    assertThat(save(route, TOM, "{'id': 2, 'orgId': 1, 'team': {'id': 1}}")).as("taking another team's row").isEqualTo("403");
    assertThat(save(route, TOM, "{'id': 1, 'orgId': 1, 'team': {'id': 2}}")).as("moving a row to another team").isEqualTo("403");
    assertThat(List.of(stored(1), stored(2), stored(3))).containsExactly("1 1 one", "1 2 two", "2 3 theirs");

    assertThat(save(route, TOM, "{'id': 1, 'orgId': 1, 'team': {'id': 1}, 'title': 'edited'}")).isEqualTo("200");
    assertThat(save(route, ADA, "{'id': 2, 'orgId': 1, 'team': {'id': 1}, 'title': 'moved'}")).isEqualTo("200");
    assertThat(List.of(stored(1), stored(2))).containsExactly("1 1 edited", "1 1 moved");
  }

  @Test
  void aRowThatDoesNotExistIsDeniedUnlessItIsBeingInserted() throws Exception {
    assertThat(save("/bound", ADA, "{'id': 9, 'orgId': 1}")).isEqualTo("403");
    assertThat(save("/bound", ADA, "{'orgId': 1}")).isEqualTo("400");
    transactions.executeWithoutResult(status -> {
      Card card = card(9L, 1, null);
      entities.persist(card);
      Comment comment = comment(9L, card);
      entities.persist(comment);
      var checks = List.of(cards.on(CARD_EDIT, card), cards.onId(CARD_EDIT, 9), comments.on(COMMENT.permission("edit"), comment));
      assertThat(authorizers.of(ADA).checkMany(checks)).containsOnly(true);
      assertThat(authorizers.of(TOM).checkMany(checks)).containsOnly(false);
      assertThat(jdbc.queryForObject("SELECT count(*) FROM board_card WHERE id = 9", Long.class)).as("a check flushes nothing").isZero();
    });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void requestParametersCannotDisguiseALoadedRow(boolean isOpenInView) throws Exception {
    MockMvc server = server(isOpenInView);
    assertThat(ask(server, get("/bound/1?title=new").with(user(ADA.getName())))).isEqualTo("200 new");
    for (String path : List.of("/3", "/3?orgId=1", "/3?orgId=1&id=1", "/3?orgId=1&Id=1", "/1?orgId=2")) {
      assertThat(ask(server, get("/bound" + path).with(user(ADA.getName())))).as(path).isEqualTo("403");
    }
  }

  @Test
  void nestedRequestParametersCannotDisguiseALoadedRow() throws Exception {
    MockMvc server = server(false);
    assertThat(ask(server, get("/forms?card=1").with(user(ADA.getName())))).isEqualTo("200 one");
    assertThat(ask(server, get("/forms?card=3&card.id=1&card.orgId=1").with(user(ADA.getName())))).isEqualTo("403");
  }

  /** A PATCH route often copies the whole body into the entity that it has loaded. */
  @ParameterizedTest
  @CsvSource({"3, 1, false", "3, 9, false", "1, 3, false", "1, 2, true"})
  void aDetachedEntityWithAnotherIdentifierNeedsAccessToBothRows(long loaded, long claimed, boolean expected) {
    List<Card> loadedCards = List.of(entities.find(Card.class, loaded), transactions.execute(status -> {
      Card proxy = entities.getReference(Card.class, loaded);
      Hibernate.initialize(proxy);
      return proxy;
    }));
    for (Card card : loadedCards) {
      card.setId(claimed);
      card.setOrgId(1L);
      assertThat(evaluator.hasPermission(ADA, card, "edit")).as(card.getClass().getName()).isEqualTo(expected);
    }
  }

  @Test
  void aKeyThatIsChangedInPlaceCannotDisguiseALoadedRow() {
    var binding = EntityBinding.of(DerivedLabel.class, LABEL).column("org_id", "key.orgId").column("name", "key.name").in(factory);
    binding.afterSingletonsInstantiated();
    transactions.executeWithoutResult(status -> {
      jdbc.update("INSERT INTO board_label VALUES (1, 'a', 1), (1, 'b', 2)");
      String query = "SELECT l FROM DerivedLabel l WHERE l.teamId = 2";
      DerivedLabel label = entities.createQuery(query, DerivedLabel.class).getSingleResult();
      label.key.name = "a";
      label.teamId = 1L;
      assertThat(authorizers.of(TOM).check(binding.on(LABEL.permission("read"), label))).isFalse();
      status.setRollbackOnly();
    });
  }

  @Test
  void aCopyThatIsInsertedIsANewRow() {
    Card copy = entities.find(Card.class, 3L);
    copy.id = 9L;
    copy.orgId = 1;
    copy.team = null;
    transactions.executeWithoutResult(status -> {
      entities.persist(copy);
      assertThat(evaluator.hasPermission(ADA, copy, "edit")).isTrue();
    });
    assertThat(evaluator.hasPermission(ADA, copy, "edit")).isTrue();
  }

  @Test
  void aManagedEntityIsCheckedUnderItsLoadedIdentifier() {
    transactions.executeWithoutResult(status -> {
      Card card = entities.find(Card.class, 3L);
      card.setId(1L);
      card.setOrgId(1L);
      assertThat(authorizers.of(ADA).check(cards.on(CARD_READ, card))).isFalse();
      status.setRollbackOnly();
    });
  }

  @Test
  void onlyTheIdentifierOfAParentIsBelieved() {
    var edit = COMMENT.permission("edit");
    Card forged = card(3L, 1, null);
    Authorizer ada = authorizers.of(ADA);
    assertThat(ada.check(comments.on(edit, comment(1L, forged)))).as("moving a comment under their card").isFalse();
    assertThat(ada.check(comments.onUnsaved(edit, comment(null, forged)))).as("creating one there").isFalse();
    assertThat(ada.check(comments.on(edit, comment(3L, card(1L, 1, null))))).as("taking their comment").isFalse();
    assertThat(ada.check(comments.on(edit, comment(1L, card(2L, 0, null))))).as("a parent with only its ID").isTrue();
    assertThat(ada.check(comments.onUnsaved(edit, comment(null, card(2L, 0, null))))).isTrue();
    assertThat(ada.check(comments.onUnsaved(edit, comment(null, card(null, 1, null))))).as("with a new parent").isTrue();
    assertThat(ada.check(comments.onUnsaved(edit, comment(null, card(null, 2, null))))).isFalse();
  }

  @Test
  void aReadOnlyAttributeFollowsTheOneThatWritesItsColumn() {
    transactions.executeWithoutResult(status -> {
      Bug bug = entities.find(Bug.class, 4L);
      Check before = bugs.on(Board.BUG.permission("read"), bug);
      bug.setTeam(entities.getReference(Team.class, 2L));
      assertThat(authorizers.of(TOM).checkMany(List.of(before, bugs.on(Board.BUG.permission("read"), bug)))).containsExactly(true, false);
      status.setRollbackOnly();
    });
  }

  @Test
  void anEmbeddableCanWriteTheColumn() {
    var binding = EntityBinding.of(PlacedCard.class, CARD).in(factory);
    PlacedCard card = entities.find(PlacedCard.class, 1L);
    assertThat(authorizers.of(TOM).check(binding.on(CARD_EDIT, card))).isTrue();
    card.place = new Place(2L);
    assertThat(authorizers.of(TOM).check(binding.on(CARD_EDIT, card))).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"1, 2", "2, 1"})
  void aNewRowIsCheckedWhereItIsInserted(long inKey, long inAssociation) {
    var keyed = new KeyedLabel();
    keyed.key = new LabelKey(inKey, "keyed");
    keyed.org = entities.find(Team.class, inAssociation);
    assertCheckedAsInserted(EntityBinding.of(KeyedLabel.class, LABEL), keyed, inKey);

    var derived = new DerivedLabel();
    derived.key.orgId = inKey;
    derived.key.name = "derived";
    derived.org = keyed.org;
    assertCheckedAsInserted(EntityBinding.of(DerivedLabel.class, LABEL).column("org_id", "key.orgId"), derived, inAssociation);
  }

  @Test
  void anIdentifierStandsForTheParentThatItIsDerivedFrom() {
    var binding = EntityBinding.of(DerivedLabel.class, LABEL).column("name", "key.name").in(factory);
    var label = new DerivedLabel();
    label.key.orgId = 1L;
    assertThat(authorizers.of(ADA).check(binding.onUnsaved(LABEL.permission("read"), label))).isTrue();
  }

  private <T> void assertCheckedAsInserted(EntityBinding<T, Object> binding, T label, long org) {
    Check check = binding.column("name", "key.name").in(factory).onUnsaved(LABEL.permission("read"), label);
    assertThat(authorizers.of(ADA).check(check)).as("%s", binding).isEqualTo(org == 1);
    transactions.executeWithoutResult(status -> {
      if (label instanceof DerivedLabel derived) {
        derived.org = entities.find(Team.class, derived.org.id); // persist needs a managed one
      }
      entities.persist(label);
      entities.flush();
      assertThat(jdbc.queryForObject("SELECT org_id FROM board_label", Long.class)).isEqualTo(org);
      status.setRollbackOnly();
    });
  }

  @Test
  void aColumnThatIsNotUpdatedCannotJustifyAMove() {
    var binding = EntityBinding.of(FixedCard.class, CARD).in(factory);
    FixedCard card = entities.find(FixedCard.class, 1L);
    card.orgId = 7L;
    assertThat(authorizers.of(TOM).check(binding.on(CARD_EDIT, card))).isTrue();
    card.teamId = 2L; // saving it gives team 2 of organisation 1
    assertThat(authorizers.of(TOM).check(binding.on(CARD_EDIT, card))).isFalse();
  }

  @Test
  void aChangeOfAManagedParentMustBeAllowedToo() {
    var edit = COMMENT.permission("edit");
    transactions.executeWithoutResult(status -> {
      Comment comment = entities.find(Comment.class, 1L);
      comment.card.setOrgId(2L);
      assertThat(authorizers.of(ADA).check(comments.on(edit, comment))).as("moving it with its card").isFalse();
      comment.card = entities.find(Card.class, 3L);
      comment.card.setOrgId(1L);
      assertThat(authorizers.of(ADA).check(comments.on(edit, comment))).as("taking their card").isFalse();
      comment.card = entities.find(Card.class, 2L);
      assertThat(authorizers.of(ADA).check(comments.on(edit, comment))).isTrue();
      status.setRollbackOnly();
    });
  }

  @Test
  void aChangeOfAParentThatIsMergedMustBeAllowedToo() {
    var binding = EntityBinding.of(CascadingComment.class, COMMENT)
        .column("org_id", "card.orgId").column("team_id", "card.team.id").column("state", "card.state").in(factory);
    var comment = new CascadingComment();
    comment.id = 1L;
    comment.card = card(1L, 1, 1L);
    assertThat(authorizers.of(ADA).check(binding.on(COMMENT.permission("edit"), comment))).isTrue();
    comment.card.orgId = 2;
    assertThat(authorizers.of(ADA).check(binding.on(COMMENT.permission("edit"), comment))).isFalse();
  }

  @Test
  void aParentIsAlsoFoundByTheColumnThatIsReferenced() {
    var binding = EntityBinding.of(TitledLabel.class, LABEL).column("org_id", "card.orgId").column("name", "card.title").in(factory);
    var label = new TitledLabel();
    label.card = entities.find(TitledCard.class, 1L);
    assertThat(authorizers.of(ADA).check(binding.onUnsaved(LABEL.permission("read"), label))).isTrue();
    label.card.title = "theirs"; // is what persist writes
    assertThat(authorizers.of(ADA).check(binding.onUnsaved(LABEL.permission("read"), label))).isFalse();
  }

  @Test
  void aHiddenParentCountsAsMissingAfterAMoveToo() {
    jdbc.update("UPDATE board_team SET deleted = true WHERE id = 1");
    assertThat(authorizers.of(TOM).check(cards.onUnsaved(CARD_EDIT, card(null, 1, 1L)))).isFalse();
    assertThat(authorizers.of(ADA).check(cards.on(CARD_EDIT, card(2L, 1, 1L)))).isTrue();
  }

  @Test
  void theDatabaseDecidesWhichRowAnIdentifierMeans() {
    var type = ResourceType.builder("card", "/org/{org_id:int}/card/{title}").permission("read").build();
    var binding = EntityBinding.of(NamedCard.class, type).in(factory);
    var checks = Stream.of("one", "ONE", "THEIRS", "one\0").map(id -> binding.onId(type.permission("read"), id)).toList();
    assertThat(authorizers.of(ADA).checkMany(checks)).containsExactly(true, true, false, false);
  }

  @Test
  void aNewRowWithoutItsParentIsDeniedAlone() {
    var edit = COMMENT.permission("edit");
    var checks = List.of(
        comments.onUnsaved(edit, comment(null, card(99L, 1, null))),
        comments.onUnsaved(edit, comment(null, null)),
        comments.onUnsaved(edit, comment(null, card(1L, 1, null))));
    assertThat(authorizers.of(ADA).checkMany(checks)).containsExactly(false, false, true);
  }

  @Test
  void aFilterDoesNotHideTheRowThatMergeOverwrites() {
    var binding = EntityBinding.of(FilteredCard.class, CARD).in(factory);
    transactions.executeWithoutResult(status -> {
      FilteredCard card = entities.find(FilteredCard.class, 3L);
      card.orgId = 1;
      assertThat(authorizers.of(ADA).check(binding.on(CARD_EDIT, card))).isFalse();
      status.setRollbackOnly();
    });
  }

  @Test
  void aLoadedRowThatIsHiddenIsNotTakenForANewOne() {
    var type = ResourceType.builder("team", "/org/{org_id:int}/team/{id:int}").permission("read").build();
    var binding = EntityBinding.of(Team.class, type).in(factory);
    transactions.executeWithoutResult(status -> {
      Team team = (Team) entities.createNativeQuery("SELECT * FROM board_team WHERE id = 4", Team.class).getSingleResult();
      team.orgId = 1;
      assertThat(authorizers.of(ADA).check(binding.on(type.permission("read"), team))).isFalse();
      status.setRollbackOnly();
    });
  }

  @Test
  void anotherParentThatIsEqualIsStillAnother() {
    var binding = EntityBinding.of(ObservedComment.class, COMMENT)
        .column("org_id", "card.orgId").column("team_id", "card.teamId").column("state", "card.state").in(factory);
    ObservedComment comment = entities.find(ObservedComment.class, 1L);
    comment.card.id = 3L;
    assertThat(authorizers.of(ADA).check(binding.on(COMMENT.permission("edit"), comment))).isFalse();
  }

  @Test
  void aListenerCanCheckTheEntityThatIsLoaded() {
    var binding = EntityBinding.of(ObservedCard.class, CARD).in(factory);
    var decisions = new ArrayList<Boolean>();
    ObservedCard.listener = card -> {
      assertThat(Thread.currentThread().getStackTrace().length).as("the depth of the stack").isLessThan(500);
      decisions.add(authorizers.of(ADA).check(binding.on(CARD_READ, card)));
    };
    try {
      transactions.executeWithoutResult(status -> entities.find(ObservedCard.class, 1L));
    } finally {
      ObservedCard.listener = card -> {};
    }
    assertThat(decisions).containsOnly(true);
  }

  @Test
  void aBindingReadsThroughItsOwnFactory(@Autowired Remit remit) throws IOException {
    Postgres other = Postgres.create("binding_other");
    other.execute(Board.TABLES + "; INSERT INTO board_card VALUES (3, 1, NULL, 'LIVE', false, 'ours')");
    new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(RemitAutoConfiguration.class))
        .withPropertyValues("remit.freshness.enabled=false")
        .withBean(Remit.class, () -> remit.atLeast("")) // closing a view does nothing
        .withBean("first", LocalContainerEntityManagerFactoryBean.class, () -> Board.factory(jdbc.getDataSource()),
            definition -> ((AbstractBeanDefinition) definition).setDefaultCandidate(false))
        .withBean("second", LocalContainerEntityManagerFactoryBean.class, () -> Board.factory(other.source()),
            definition -> definition.setPrimary(true))
        .run(application -> {
          Authorizers both = application.getBean(Authorizers.class);
          Map.of("first", false, "second", true).forEach((name, expected) -> {
            var used = application.getBean(name, EntityManagerFactory.class);
            new TransactionTemplate(new JpaTransactionManager(used)).executeWithoutResult(status -> {
              Card card = SharedEntityManagerCreator.createSharedEntityManager(used).find(Card.class, 3L);
              card.orgId = 1;
              assertThat(both.of(ADA).check(Board.cards().in(used).on(CARD_READ, card))).as(name).isEqualTo(expected);
              status.setRollbackOnly();
            });
          });
        });
  }

  @Test
  void hasPermissionTakesAnIdentifier() throws Exception {
    MockMvc server = server(true);
    for (var expected : Map.of("1", "200", "2", "403", "3", "403", "9", "403", "seven", "403", "99999999999999999999", "403").entrySet()) {
      String response = ask(server, get("/ids/" + expected.getKey()).with(user(TOM.getName())));
      assertThat(response).as(expected.getKey()).isEqualTo(expected.getValue());
    }
    for (String name : List.of("card", "Card", Card.class.getName())) {
      assertThat(evaluator.hasPermission(TOM, 1, name, "read")).as(name).isTrue();
    }
    assertThat(evaluator.hasPermission(TOM, null, "card", "read")).isFalse();
    assertThat(evaluator.hasPermission(TOM, 1L, "bug", "read")).as("a card that is no bug").isFalse();
    assertThat(reasonOf(() -> evaluator.hasPermission(TOM, 1L, "crad", "read"))).isEqualTo("INVALID_ROW");
    assertThat(reasonOf(() -> evaluator.hasPermission(TOM, 1L, "card", "raed"))).isEqualTo("INVALID_NAME");
  }

  @Test
  void aSubclassHasItsOwnBindingEvenBehindAProxy() {
    var cy = new TestingAuthenticationToken("bound-cy", "", List.of()); // reads cards, but no bugs
    transactions.executeWithoutResult(status -> {
      assertThat(evaluator.hasPermission(cy, entities.getReference(Card.class, 1L), "read")).isTrue();
      assertThat(evaluator.hasPermission(cy, entities.getReference(Card.class, 4L), "read")).isFalse();
      assertThat(evaluator.hasPermission(TOM, entities.getReference(Card.class, 4L), "edit")).as("which only cards have").isTrue();
    });
  }

  @Test
  void aPageCostsOneQueryAndLoadsNoEntity() {
    Statistics statistics = factory.unwrap(SessionFactory.class).getStatistics();
    transactions.executeWithoutResult(status -> {
      List<Card> page = List.of(entities.find(Card.class, 1L), entities.find(Card.class, 2L), entities.getReference(Card.class, 3L));
      statistics.clear();
      Authorizer tom = authorizers.of(TOM);
      assertThat(cards.permissions(tom, page)).containsExactly(Set.of(CARD_READ, CARD_EDIT), Set.of(), Set.of());
      assertThat(tom.check(cards.on(CARD_EDIT, page.get(0)))).isTrue();
      assertThat(statistics.getPrepareStatementCount()).isEqualTo(1);
      assertThat(statistics.getEntityLoadCount()).isZero();
      assertThat(Hibernate.isInitialized(page.get(2))).isFalse();
    });
  }

  @Test
  void theQueryForOneRowIsTranslatedOnce() {
    Statistics statistics = factory.unwrap(SessionFactory.class).getStatistics();
    assertThat(authorizers.of(TOM).check(cards.onId(CARD_EDIT, 1L))).isTrue();
    statistics.clear();
    assertThat(authorizers.of(TOM).check(cards.onId(CARD_EDIT, 2L))).isFalse();
    assertThat(statistics.getQueryPlanCacheHitCount()).isPositive();
    assertThat(statistics.getQueryPlanCacheMissCount()).isZero();
  }

  @Test
  void aCheckKeepsNoConnectionThatTheRequestDidNotHave(@Autowired HikariDataSource pool) {
    EntityManager view = factory.createEntityManager();
    TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(view));
    try (view) {
      assertThat(authorizers.of(TOM).check(cards.onId(CARD_READ, 1))).isTrue();
      assertThat(pool.getHikariPoolMXBean().getActiveConnections()).isZero();
    } finally {
      TransactionSynchronizationManager.unbindResource(factory);
    }
    new TransactionTemplate(new DataSourceTransactionManager(pool)).executeWithoutResult(status -> {
      jdbc.update("UPDATE board_card SET team_id = 1 WHERE id = 2");
      assertThat(authorizers.of(TOM).check(cards.onId(CARD_READ, 2))).as("in a JDBC transaction").isTrue();
    });
  }

  @Test
  void aCheckInsideAResultNeedsNoConnectionOfThePool(@Autowired HikariDataSource pool) throws SQLException {
    var held = new ArrayList<Connection>();
    try {
      while (held.size() < pool.getMaximumPoolSize()) {
        held.add(pool.getConnection());
      }
      assertThat(authorizers.of(TOM).check(cards.onId(CARD_READ, 1))).isTrue();
    } finally {
      for (Connection connection : held) {
        connection.close();
      }
    }
  }

  @Test
  void aComparisonIsAboutTheStateThatDecides(RemitNode node) {
    Card taken = card(3L, 1, null);
    assertThat(authorizers.of(ADA).check(cards.on(CARD_EDIT, taken).expecting(false))).isFalse();
    assertThat(authorizers.of(TOM).check(cards.on(CARD_EDIT, card(1L, 1, 2L)).expecting(true))).isFalse();
    assertThatThrownBy(() -> node.cli("mismatches", "--each")).hasMessageContaining("bound-tom").hasMessageNotContaining("bound-ada");
  }

  @Test
  void thePlainClientChecksBothStatesAndExplainsTheStoredOne(@Autowired Remit remit) {
    Subject ada = Subject.of("user:bound-ada");
    assertThat(remit.check(ada, cards.on(CARD_EDIT, card(1L, 2, null)))).isFalse();
    assertThat(remit.check(ada, cards.on(CARD_EDIT, card(3L, 1, null)))).isFalse();
    assertThat(remit.explain(ada, cards.onId(CARD_EDIT, 1)).getAllowed()).isTrue();
    assertThat(reasonOf(() -> remit.explain(ada, cards.onId(CARD_EDIT, 9)))).isEqualTo("INVALID_ROW");
    Check viaTeam = cards.onId(CARD_READ, 2).withParent("/org/1/team/1");
    assertThat(remit.check(Subject.of("user:bound-tom"), viaTeam)).isTrue();
  }

  @Test
  void anExplanationIsAboutTheStateThatDecides(@Autowired Remit remit) {
    Check moved = cards.on(CARD_EDIT, card(1L, 2, null));
    for (var why : List.of(authorizers.of(ADA).explain(moved), moved.explain(remit, Subject.of("user:bound-ada")))) {
      assertThat(why.isAllowed()).isFalse();
      assertThat(why.staffOnly().explanation().getCause().getFacts().getResourceUri()).startsWith("/org/2/");
    }
    assertThat(authorizers.of(ADA).explain(cards.onId(CARD_EDIT, 1)).isAllowed()).isTrue();
    assertThat(authorizers.of(ADA).explain(cards.onId(CARD_EDIT, 9)).staffOnly().code()).isEqualTo("ROW_NOT_FOUND");
  }

  @Test
  void aSearchIsDecidedByTheStoredRows() {
    // Each object claims to be in team 1 of organisation 1. Card 9 does not exist.
    var search = new Search<Long, Long, Card>(Support.QDRANT, (filter, limit) -> List.of(9L, 3L, 2L, 1L), id -> id,
        ids -> ids.stream().collect(Collectors.toMap(id -> id, id -> card(id, 1, 1L))));
    var listing = CARD_READ.below("/org/1");
    assertThat(cards.listPage(authorizers.of(ADA), listing, search, 9, 0)).map(result -> result.row().getId()).containsExactly(2L, 1L);
    assertThat(cards.listPage(authorizers.of(ADA), listing.withFixed("team_id", 1), search, 9, 0))
        .map(result -> result.row().getId()).containsExactly(1L);

    jdbc.execute("UPDATE board_card SET org_id = 7 WHERE id = 1");
    var moved = new Search<Long, Long, Card>(Support.QDRANT, (filter, limit) -> List.of(1L), id -> id,
        ids -> Map.of(1L, entities.find(Card.class, 1L)));
    assertThat(cards.listPage(authorizers.of(TOM), CARD_EDIT.below("/org/7"), moved, 9, 0)).hasSize(1);
    assertThat(cards.listPage(authorizers.of(TOM), CARD_EDIT.below("/org/1"), moved, 9, 0)).isEmpty();
  }

  @Test
  void anEntityWithoutABindingFails() throws Exception {
    assertThat(save("/getters", ADA, "{'id': 3, 'orgId': 1, 'title': 'taken'}")).isEqualTo("503");
    assertThat(stored(3)).isEqualTo("2 3 theirs");

    Authorizer ada = authorizers.of(ADA);
    CardWithGetters proxy = transactions.execute(status -> entities.getReference(CardWithGetters.class, 1L));
    for (CardWithGetters card : List.of(entities.find(CardWithGetters.class, 1L), proxy)) {
      var page = new KeysetPage<CardRow, CardWithGetters, Long>(1, null, CardWithGetters::getId, (filter, after, limit) -> List.of(card));
      var search = new Search<Long, Long, CardRow>(Support.QDRANT, (filter, limit) -> List.of(1L), id -> id, ids -> Map.of(1L, card));
      List<ThrowingCallable> calls = List.of(
          () -> ada.listPage(CARD_READ.below("/org/1"), search, 1, 0),
          () -> ada.check(CARD_READ.on(card)),
          () -> ada.check(CARD_READ.on(card).withParent("/org/1").expecting(true)),
          () -> ada.require(CARD_READ.onUnsaved(card)),
          () -> ada.permissions(CARD, List.of(card)),
          () -> ada.listPage(CARD_READ.below("/org/1"), page));
      for (ThrowingCallable call : calls) {
        assertThatThrownBy(call).isInstanceOf(RemitException.class).hasMessageContaining("declare an EntityBinding bean");
      }
    }
    CardWithGetters loaded = entities.find(CardWithGetters.class, 1L);
    assertThatThrownBy(() -> evaluator.hasPermission(ADA, loaded, "read")).hasMessageContaining("declare an EntityBinding bean");
  }

  @Test
  void aBindingThatCannotBeExactFails() {
    Map<String, EntityBinding<?, ?>> bindings = Map.of(
        "cannot bind Team to the type card: the column team_id has no clear attribute", EntityBinding.of(Team.class, CARD),
        "the column team_id cannot be team: expected a basic attribute", Board.cards().column("team_id", "team"),
        "the column team_id is declared as int", Board.cards().column("team_id", "title"),
        "only a subclass declares", Board.cards().column("team_id", "severity"),
        "the column name has a read-only attribute, and cannot be derived from card, which writes it",
        EntityBinding.of(TitledLabel.class, LABEL).column("org_id", "card.orgId"),
        "java.lang.String is not an entity", EntityBinding.of(String.class, CARD));
    bindings.forEach((message, binding) ->
        assertThatThrownBy(binding.in(factory)::afterSingletonsInstantiated).hasMessageContaining(message));
    assertThatThrownBy(() -> Board.cards().column("teamId", "team.id")).hasMessageContaining("is not in the type card");
    assertThatThrownBy(() -> authorizers.of(ADA).check(Board.cards().onId(CARD_READ, 1))).hasMessageContaining("declare it as a bean");
  }

  private static Card card(Long id, long org, Long team) {
    var card = new Card();
    card.id = id;
    card.orgId = org;
    card.state = State.LIVE;
    if (team != null) {
      card.team = new Team();
      card.team.id = team;
    }
    return card;
  }

  private static Comment comment(Long id, Card card) {
    var comment = new Comment();
    comment.id = id;
    comment.card = card;
    return comment;
  }
}
