package io.remit.tests;

import access.v1.AccessServiceOuterClass.BlockingLink;
import access.v1.AccessServiceOuterClass.CauseFacts;
import access.v1.AccessServiceOuterClass.ExplainResponse;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Comparator;
import java.util.List;
import permio.history.v1.HistoryServiceOuterClass.Change;
import permio.history.v1.HistoryServiceOuterClass.RecordType;
import permio.permissions.v1.Permissions.Link;

/** Prints links as all puppets do. */
final class LinkLines {
  static final Comparator<Link> ORDER = Comparator.comparing(Link::getResourceUri)
      .thenComparing(Link::getParentUri)
      .thenComparing(Link::getHoldersOf)
      .thenComparing(Link::getUpTo);

  private LinkLines() {}

  static String of(Link link) {
    Instant until = Instant.ofEpochSecond(link.getUntil().getSeconds());
    String date = link.hasUntil() ? LocalDate.ofInstant(until, ZoneOffset.UTC).toString() : "";
    return String.join("|", link.getResourceUri(), link.getParentUri(), link.getHoldersOf(), link.getUpTo(), date);
  }

  static List<String> of(ExplainResponse why) {
    if (why.getAllowed()) {
      return why.getSources(0).getLinksList().stream().map(LinkLines::of).toList();
    }
    CauseFacts facts = why.getCause().getFacts();
    String cause = String.join("|", why.getCause().getCode(), facts.getOn(), facts.getParentUri(), facts.getPass());
    if (!why.getDenial().hasBlockingLink()) {
      return List.of(cause);
    }
    BlockingLink blocking = why.getDenial().getBlockingLink();
    return List.of(cause, of(blocking.getLink()), String.valueOf(blocking.getPassMissing()));
  }

  static String limitsOf(Change change) {
    if (change.getType() != RecordType.LIMITED_LINK) {
      return "";
    }
    return "|" + change.getRecord().getHoldersOf().getName() + "|" + change.getRecord().getUpTo().getName();
  }
}
