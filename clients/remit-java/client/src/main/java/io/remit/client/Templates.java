package io.remit.client;

import static java.util.Objects.requireNonNullElse;

import access.v1.AccessServiceOuterClass.GetListFilterRequest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import permio.permissions.v1.Permissions.Link;

/** The parsed templates of a resource type. They turn the texts of a row's columns into a resource, as a list filter does. */
final class Templates {
  private static final String LITERAL = "((?:[^{}]|\\{\\{|}})*+)";
  private static final Pattern PART = Pattern.compile(LITERAL + "(?:\\{([\\w.]+)(?::(\\w+))?}" + LITERAL + ")?");

  /** A segment or a value: a column between two texts, or only a prefix. */
  record Part(String prefix, String column, String suffix) {}

  private record Edge(List<Part> child, List<Part> parent) {}

  final GetListFilterRequest source;
  final Map<String, Kind> kinds = new LinkedHashMap<>();
  final List<Part> path;
  private final List<Edge> edges = new ArrayList<>();
  private final Map<String, Part> values = new HashMap<>();

  Templates(GetListFilterRequest source) {
    this.source = source;
    path = parsePath(source.getResourceTemplate());
    for (Link link : source.getParentTemplatesList()) {
      edges.add(new Edge(link.getResourceUri().isEmpty() ? path : parsePath(link.getResourceUri()), parsePath(link.getParentUri())));
    }
    source.getValueTemplatesMap().forEach((name, template) -> values.put(name, parsePart(template)));
  }

  private List<Part> parsePath(String template) {
    if (template.startsWith("/")) {
      return Names.segments(template.replaceFirst("(?<=.)/\\z", "")).stream().map(this::parsePart).toList();
    }
    Part whole = parsePart(template);
    if (whole.column.isEmpty() || !(whole.prefix + whole.suffix).isEmpty()) {
      throw invalid(template, "a path such as /doc/{id}, or {name:path}");
    }
    kinds.put(whole.column, Kind.PATH);
    return List.of(whole);
  }

  private Part parsePart(String template) {
    Matcher found = PART.matcher(template);
    if (!found.matches()) {
      throw invalid(template, "at most one {column} or {column:type} in a segment or value");
    }
    if (found.group(2) == null) {
      return new Part(literal(template), "", "");
    }
    Kind kind = Kind.named(requireNonNullElse(found.group(3), "text"));
    kinds.merge(found.group(2), kind, (first, next) -> first == Kind.TEXT ? next : first);
    return new Part(literal(found.group(1)), found.group(2), literal(found.group(4)));
  }

  private static String literal(String text) {
    return text.replace("{{", "{").replace("}}", "}");
  }

  private static RemitException invalid(String template, String expected) {
    return RemitException.invalid("INVALID_TEMPLATE", "invalid template " + RemitException.quote(template) + ": expected " + expected);
  }

  /** Returns the empty string if a column is NULL, or the path would be invalid. */
  String fill(List<Part> template, Map<String, String> row) {
    var path = new StringBuilder();
    for (Part part : template) {
      Kind kind = kinds.get(part.column);
      String text = kind == null ? "" : row.get(part.column);
      if (text == null) {
        return "";
      }
      text = part.prefix + (kind == Kind.ESCAPED ? Names.escape(text) : text) + part.suffix;
      if (kind != Kind.PATH && !Names.isSegment(text)) {
        return "";
      }
      path.append(kind == Kind.PATH ? "" : "/").append(text);
    }
    return Names.isPath(path.toString(), false) ? path.toString() : "";
  }

  List<Link> parents(Map<String, String> row) {
    return edges.stream()
        .map(edge -> Resource.link(fill(edge.child, row), fill(edge.parent, row)))
        .filter(link -> link.getResourceUri().length() > 1 && link.getParentUri().length() > 1) // the root has no links
        .toList();
  }

  Map<String, String> values(Map<String, String> row) {
    var filled = new HashMap<String, String>();
    values.forEach((name, part) -> {
      if (row.containsKey(part.column)) {
        filled.put(name, part.prefix + row.get(part.column) + part.suffix);
      }
    });
    return filled;
  }

  /** Returns the part of a list's path that the parents of all its rows share. */
  String scopeOf(String below) {
    List<String> scope = Names.segments(below);
    for (Edge edge : edges) {
      int shared = Arrays.mismatch(path.toArray(), edge.parent.toArray());
      scope = scope.subList(0, Math.min(scope.size(), shared < 0 ? path.size() : shared));
    }
    return "/" + String.join("/", scope);
  }
}
