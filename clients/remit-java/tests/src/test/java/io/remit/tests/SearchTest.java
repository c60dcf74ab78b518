package io.remit.tests;

import static io.remit.tests.Support.POLICY;
import static io.remit.tests.Support.QDRANT;
import static io.remit.tests.Support.reasonOf;
import static io.remit.tests.Types.ISSUE_READ;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.remit.client.Changes;
import io.remit.client.Listing;
import io.remit.client.Remit;
import io.remit.client.Search;
import io.remit.client.SearchFilter;
import io.remit.client.SearchIndex;
import io.remit.client.SearchResult;
import io.remit.client.Subject;
import io.remit.junit.RemitNode;
import io.remit.junit.RemitTest;
import io.remit.tests.Support.PlainIssue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Anna can read the teams "open" and "shared" of workspace 61, and all of workspace 610. The index is so stale that every hit matches. */
@RemitTest(policy = POLICY)
class SearchTest {
  private static final Subject ANNA = Subject.of("user:searching");
  private static final Listing<Types.IssueRow> READABLE = ISSUE_READ.below("/ws/61");

  private final Remit remit;
  private final Map<Long, PlainIssue> rows = new HashMap<>();
  private final List<Long> hits = new ArrayList<>();
  private final List<Integer> limits = new ArrayList<>();
  private final List<String> filters = new ArrayList<>();
  private final List<List<Long>> loads = new ArrayList<>();
  private final Search<Long, Long, PlainIssue> search = new Search<>(QDRANT, this::find, id -> id, this::load);

  SearchTest(Remit remit) {
    this.remit = remit.withTimeout(Duration.ofMinutes(1));
  }

  @BeforeAll
  static void grant(RemitNode node) {
    var grants = node.client().transaction();
    for (String resource : List.of("/ws/61/team/open", "/ws/61/team/shared", "/ws/610")) {
      grants.add(Changes.grantPermission("user:searching", "issue.read", resource));
    }
    grants.commit();
  }

  /** Adds the issues 1 to count, of which every nth is readable. */
  private void index(int count, int nth) {
    for (long id = 1; id <= count; id++) {
      hits.add(id);
      store(id, 61, id % nth == 0 ? "open" : "private");
    }
  }

  private void store(long id, long workspace, String team) {
    rows.put(id, new PlainIssue(workspace, id, team, false, null));
  }

  private List<Long> find(SearchFilter filter, int limit) {
    limits.add(limit);
    filters.add(filter.json());
    return hits.subList(0, Math.min(limit, hits.size()));
  }

  private Map<Long, PlainIssue> load(List<Long> ids) {
    loads.add(ids);
    var found = new HashMap<Long, PlainIssue>();
    ids.stream().filter(rows::containsKey).forEach(id -> found.put(id, rows.get(id)));
    return found;
  }

  private <K> List<Long> page(Listing<Types.IssueRow> listing, Search<Long, K, PlainIssue> source, int size, int offset) {
    return remit.listPage(ANNA, listing, source, size, offset).stream().map(SearchResult::hit).toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"opensearch", "qdrant"})
  void aFilterHasTheFieldsOfItsIndex(String store) {
    var index = new SearchIndex(store, Map.of("team_id", "metadata.team"));
    SearchFilter filter = remit.searchFilter(ANNA, READABLE, index);
    assertThat(filter.json()).contains("\"metadata.team\"", "\"shared\"");
    assertThat(filter.token()).isNotEmpty();
    assertThat(remit.authorizerWithoutFreshness(ANNA).build().searchFilter(READABLE, index).json()).isEqualTo(filter.json());
    assertThat(reasonOf(() -> remit.searchFilter(ANNA, READABLE.withMaxValues(1), index))).isEqualTo("FILTER_TOO_LARGE");
    assertThat(reasonOf(() -> remit.searchFilter(ANNA, READABLE, new SearchIndex("")))).isEqualTo("INVALID_SEARCH_INDEX");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void theCurrentRowDecides(int maxValues) {
    index(9, 1);
    store(1, 61, "private");
    store(2, 610, "open");
    rows.remove(3L);
    rows.put(4L, null);
    store(5, 61, "shared");
    var listing = READABLE.withMaxValues(maxValues);
    assertThat(page(listing, search, 3, 0)).containsExactly(5L, 6L, 7L);
    assertThat(page(ISSUE_READ.below("/").withMaxValues(maxValues), search, 3, 0)).containsExactly(2L, 5L, 6L);
    assertThat(page(listing.withFixed("team_id", "open"), search, 3, 0)).containsExactly(6L, 7L, 8L);
    assertThat(page(listing, search, 3, 3)).containsExactly(8L, 9L);
    assertThat(page(listing, search, 3, 6)).isEmpty();
    store(2, 610, null);
    assertThat(page(ISSUE_READ.below("/ws/610").withFixed("team_id", "open"), search, 3, 0)).isEmpty();
  }

  @Test
  void aFreshIndexIsSearchedOnce() {
    assertThat(page(READABLE, search, 3, 0)).isEmpty();
    assertThat(loads).isEmpty();
    index(2, 1);
    assertThat(remit.listPage(ANNA, READABLE, search, 3, 0))
        .containsExactly(new SearchResult<>(1L, rows.get(1L)), new SearchResult<>(2L, rows.get(2L)));
    assertThat(limits).containsExactly(3, 3);
  }

  @Test
  void theChunksOfARowAreVerifiedOnce() {
    index(3, 2);
    hits.clear();
    hits.addAll(List.of(10L, 20L, 11L, 21L, 30L, 22L, 23L));
    assertThat(page(READABLE, new Search<>(QDRANT, this::find, hit -> hit / 10, this::load), 3, 0)).containsExactly(20L, 21L, 22L);
    assertThat(loads).containsExactly(List.of(1L, 2L), List.of(3L));
  }

  @Test
  void sparseCandidatesGiveWayToALargerFilter() {
    index(100, 10);
    assertThat(page(READABLE.withMaxValues(64), search, 2, 0)).containsExactly(10L, 20L);
    assertThat(limits.get(0)).isEqualTo(4);
    assertThat(filters.get(0)).contains("61").doesNotContain("shared");
    assertThat(filters.get(filters.size() - 1)).contains("shared");
    assertThat(loads.stream().flatMap(List::stream)).doesNotHaveDuplicates();
  }

  @Test
  void aSearchWithALimitOfItsOwnGetsALargerFilter(RemitNode node) {
    var grants = node.client().transaction();
    for (int team = 0; team < 60; team++) {
      grants.add(Changes.grantPermission("user:sharing", "issue.read", "/ws/61/team/" + (team == 0 ? "open" : "t" + team)));
    }
    grants.commit();
    index(10, 10);
    Search.Finder<Long> best = (filter, limit) -> List.of(filter.json().contains("open") ? 10L : 1L);
    var capped = new Search<Long, Long, PlainIssue>(QDRANT, best, id -> id, this::load);
    assertThat(remit.listPage(Subject.of("user:sharing"), READABLE.withMaxValues(3200), capped, 1, 0)).hasSize(1);
  }

  @Test
  void anApproximateSearchCanReorderItsHitsOrReturnTooFew() {
    index(9, 2);
    var lists = List.of(List.of(2L, 1L, 4L, 6L), List.of(8L, 4L, 3L, 2L, 6L)).iterator(); // the first exceeds its limit
    Search.Finder<Long> reordering = (filter, limit) -> lists.next();
    assertThat(page(READABLE, new Search<>(QDRANT, reordering, id -> id, this::load), 3, 0)).containsExactly(8L, 4L, 2L);
    assertThat(loads).containsExactly(List.of(2L, 1L, 4L), List.of(8L, 3L, 6L));
    Search.Finder<Long> halving = (filter, limit) -> find(filter, limit / 2 + 1);
    assertThat(page(READABLE, new Search<>(QDRANT, halving, id -> id, this::load), 3, 0)).containsExactly(2L, 4L, 6L);
  }

  @ParameterizedTest
  @CsvSource({"0, reindex", "1, fix a column"})
  void aPageFailsRatherThanEndEarly(int maxValues, String advice) {
    index(10_001, 1);
    rows.keySet().retainAll(List.of(1L, 10_001L));
    var listing = READABLE.withMaxValues(maxValues);
    assertThat(reasonOf(() -> page(listing, search, 2, 0))).isEqualTo("PAGE_INCOMPLETE");
    assertThatThrownBy(() -> page(listing, search, 2, 0)).hasMessageContaining(advice);
    assertThat(limits).contains(10_000).allMatch(limit -> limit <= 10_000);
    assertThat(loads).allMatch(ids -> ids.size() <= 1000);
    hits.subList(9999, hits.size()).clear();
    assertThat(page(listing, search, 2, 0)).containsExactly(1L);
  }

  @ParameterizedTest
  @CsvSource({"0, 0", "1, -1", "2, 9999", "1, 2147483647"})
  void rejectsAnInvalidSizeOrOffset(int size, int offset) {
    assertThat(reasonOf(() -> page(READABLE, search, size, offset))).isEqualTo("INCOMPLETE_REQUEST");
  }

  @Test
  void loadMustReturnTheRequestedKeys() {
    index(1, 1);
    var withIntegers = new Search<Long, Number, PlainIssue>(QDRANT, this::find, Long::intValue, ids -> Map.of(1L, rows.get(1L)));
    assertThat(reasonOf(() -> page(READABLE, withIntegers, 1, 0))).isEqualTo("INVALID_ROW");
    assertThatThrownBy(() -> page(READABLE, withIntegers, 1, 0)).hasMessageContainingAll("(Long)", "(Integer)", "same type");
    var withoutMap = new Search<Long, Long, PlainIssue>(QDRANT, this::find, id -> id, ids -> null);
    assertThat(reasonOf(() -> page(READABLE, withoutMap, 1, 0))).isEqualTo("INVALID_ROW");
  }

  @Test
  void aHitWithoutAKeyIsHidden() {
    index(1, 1);
    var withNull = new Search<Long, Long, PlainIssue>(QDRANT, (filter, limit) -> Arrays.asList(null, 1L), id -> id, this::load);
    assertThat(page(READABLE, withNull, 2, 0)).containsExactly(1L);
    assertThat(loads).containsExactly(List.of(1L));
  }
}
