package io.remit.client;

import static java.util.Objects.requireNonNull;

import access.v1.AccessServiceOuterClass.GetListFilterResponse;
import io.grpc.Status.Code;
import io.remit.client.internal.RowReference;
import io.remit.client.internal.RowReference.States;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Fills one page. It alternates between filters and checks with growing budgets, as clients/DESIGN.md explains. */
final class Pager<R> {
  static final int MAX_BATCH = 1000;
  private static final int TOP_CAP = 256_000;
  private static final int VALUES_PER_CHECK = 8;
  static final int MAX_HIDDEN_ROWS = 100_000;

  /** Collects the allowed rows of one page, from a query or a search. */
  interface Source<R> {
    /** Reads the rows of a filter until it has left out about maxHidden, and reports whether the page is complete. */
    boolean scan(Pager<R> pager, GetListFilterResponse response, int maxHidden);

    /** Returns the message for a page that the last scan has not completed. */
    String whyIncomplete();
  }

  private final Subject subject;
  private final Listing<R> listing;
  /** Is as fresh as the latest filter. */
  private Remit remit;

  Pager(Remit remit, Subject subject, Listing<R> listing) {
    this.remit = remit;
    this.subject = subject;
    this.listing = listing;
  }

  void fill(Source<R> source) {
    int lastCap = listing.options.getMaxValues() == 0 ? Integer.MAX_VALUE : listing.options.getMaxValues();
    for (int share : List.of(64, 16, 4, 1)) {
      int cap = share == 1 ? lastCap : Math.max(1, Math.min(lastCap, TOP_CAP) / share);
      int maxHidden = share == 1 ? MAX_HIDDEN_ROWS : Math.max(1, cap / VALUES_PER_CHECK);
      GetListFilterResponse response = listing.withMaxValues(cap).fetch(remit, subject);
      remit = remit.following(response.getToken());
      if (source.scan(this, response, maxHidden)) {
        return;
      }
    }
    throw incomplete(source.whyIncomplete());
  }

  static RemitException incomplete(String message) {
    return new RemitException(Code.RESOURCE_EXHAUSTED, "PAGE_INCOMPLETE", message);
  }

  /** Returns the items whose rows the page may have. */
  <I> List<I> allowed(List<I> batch, Function<I, R> rowOf) {
    var rowChecks = new RowChecks();
    List<I> listed = listing.isSearch() ? stillListed(batch, rowOf, rowChecks) : batch;
    var asked = new ArrayList<I>();
    var questions = new ArrayList<Question>();
    for (I item : listed) {
      Check check = checkOf(rowOf.apply(item));
      if (check != null) {
        asked.add(item);
        questions.add(new Question(subject, check));
      }
    }
    List<Boolean> decisions = remit.decide(rowChecks, questions);
    return IntStream.range(0, asked.size()).filter(decisions::get).mapToObj(asked::get).toList();
  }

  /** A stale index finds rows that have left the list, and the user may be allowed to read them, as in another tenant of hers. */
  private <I> List<I> stillListed(List<I> batch, Function<I, R> rowOf, RowChecks rowChecks) {
    var references = new ArrayList<@Nullable RowReference>();
    for (I item : batch) {
      if (rowOf.apply(item) instanceof RowReference reference) {
        references.add(reference);
      }
    }
    Map<RowReference, States> loaded = rowChecks.load(references); // which remembers them for the checks
    return batch.stream().filter(item -> isListed(rowOf.apply(item), loaded)).toList();
  }

  private boolean isListed(R row, Map<RowReference, States> loaded) {
    if (row instanceof RowReference reference) {
      List<Map<String, Object>> states = requireNonNull(loaded.get(reference)).columns();
      return !states.isEmpty() && states.stream().allMatch(columns -> listing.contains(columns::get));
    }
    return listing.contains(column -> listing.permission.type.get(row, column));
  }

  private @Nullable Check checkOf(R row) {
    if (row instanceof RowReference) {
      return listing.permission.on(row).adding(state -> state.withRequestValues(own -> listing.values));
    }
    Resource resource = listing.permission.type.listed(row, listing.values);
    return resource == null ? null : Check.of(listing.permission.name(), resource);
  }
}
