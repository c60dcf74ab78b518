package io.remit.client;

import static java.util.Objects.requireNonNull;

import io.remit.client.internal.RowReference;
import io.remit.client.internal.RowReference.States;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Allows a check of a stored row only if all of the row's states are allowed. It remembers the states that it has loaded. */
final class RowChecks {
  /** Bounds the memory of an authorizer in a batch job. */
  private static final int MAX_ROWS = 100_000;

  /** A question to send, with the index of the caller's question that it is part of. */
  private record Part(int origin, Question question) {}

  private final Map<RowReference, States> remembered = new ConcurrentHashMap<>();

  /** Decides questions with a function that gets only checks of one state. */
  List<Boolean> decide(List<Question> questions, Function<List<Question>, List<Boolean>> send) {
    var references = new ArrayList<@Nullable RowReference>();
    for (Question question : questions) {
      references.add(question.check().reference());
    }
    if (references.stream().allMatch(Objects::isNull)) {
      return send.apply(questions);
    }
    Map<RowReference, States> loaded = load(references);

    var parts = new ArrayList<Part>();
    for (int origin = 0; origin < questions.size(); origin++) {
      RowReference reference = references.get(origin);
      States states = reference == null ? States.NONE : requireNonNull(loaded.get(reference));
      parts.addAll(split(origin, questions.get(origin), states));
    }
    return combine(questions, parts, send);
  }

  /** Returns a check for each state of its row, the stored one first. A row that does not exist has none. */
  List<Check> statesOf(Check check) {
    RowReference reference = check.reference();
    if (reference == null) {
      return List.of(check);
    }
    var references = new ArrayList<@Nullable RowReference>();
    references.add(reference);
    return check.inEach(requireNonNull(load(references).get(reference)));
  }

  /** Returns the states of each reference that is not null. */
  Map<RowReference, States> load(List<@Nullable RowReference> references) {
    if (remembered.size() > MAX_ROWS) {
      remembered.clear();
    }
    var all = new HashMap<RowReference, States>();
    var missing = new LinkedHashMap<RowReference.Loader, Set<RowReference>>();
    for (RowReference reference : references) {
      if (reference == null) {
        continue;
      }
      States known = remembered.get(reference);
      if (known == null) {
        missing.computeIfAbsent(reference.loader(), loader -> new LinkedHashSet<>()).add(reference);
      } else {
        all.put(reference, known);
      }
    }
    missing.forEach((loader, batch) -> {
      var loaded = loader.load(List.copyOf(batch)).iterator();
      for (RowReference reference : batch) {
        States states = loaded.next();
        all.put(reference, states);
        if (!states.columns().isEmpty()) { // the request may yet insert the row
          remembered.put(reference, states);
        }
      }
    });
    return all;
  }

  /** With several states, none has the expected decision, or a node would record a mismatch for a state that does not decide. */
  private static List<Part> split(int origin, Question question, States states) {
    List<Check> checks;
    try {
      checks = question.check().inEach(states);
    } catch (RemitException e) {
      throw e.with("question", origin);
    }
    var parts = new ArrayList<Part>();
    for (Check check : checks) {
      Check sent = checks.size() == 1 ? check : check.withoutExpected();
      parts.add(new Part(origin, new Question(question.subject(), sent)));
    }
    return parts;
  }

  private static List<Boolean> combine(List<Question> questions, List<Part> parts, Function<List<Question>, List<Boolean>> send) {
    var results = sendParts(parts, send).iterator();
    var deciding = new LinkedHashMap<Integer, Part>(); // the first state that is denied, or else the last one
    var allowed = new HashMap<Integer, Boolean>();
    for (Part part : parts) {
      boolean isAllowed = results.next();
      if (allowed.getOrDefault(part.origin, true)) {
        allowed.put(part.origin, isAllowed);
        deciding.put(part.origin, part);
      }
    }

    var comparisons = new ArrayList<Part>();
    for (Part part : deciding.values()) {
      Boolean expected = questions.get(part.origin).check().expected;
      Check sent = part.question.check();
      if (expected != null && sent.expected == null) {
        comparisons.add(new Part(part.origin, new Question(part.question.subject(), sent.expecting(expected))));
      }
    }
    sendParts(comparisons, send);

    var decisions = new ArrayList<Boolean>();
    for (int origin = 0; origin < questions.size(); origin++) {
      decisions.add(allowed.getOrDefault(origin, false));
    }
    return decisions;
  }

  private static List<Boolean> sendParts(List<Part> parts, Function<List<Question>, List<Boolean>> send) {
    if (parts.isEmpty()) {
      return List.of();
    }
    try {
      return send.apply(parts.stream().map(Part::question).toList());
    } catch (RemitException e) {
      String sent = e.metadata().get("question");
      throw sent == null ? e : e.with("question", parts.get(Integer.parseInt(sent)).origin);
    }
  }
}
