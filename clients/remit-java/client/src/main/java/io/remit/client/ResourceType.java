package io.remit.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import access.v1.AccessServiceOuterClass.ColumnType;
import access.v1.AccessServiceOuterClass.GetListFilterRequest;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Says how a row becomes a check, and a permission a list filter. {@code remit generate} writes one for each type of a policy file.
 *
 * @param <R> its rows
 */
public final class ResourceType<R> {
  private static final int MAX_VALUE_BYTES = 1024;
  private static final SecureRandom RANDOM = new SecureRandom();

  final Templates templates;
  final RequestValues requestValues;
  private final String name;
  private final Map<String, Function<R, ? extends @Nullable Object>> getters;
  private final Map<String, Permission<R>> permissions = new LinkedHashMap<>();

  private ResourceType(Builder<R> builder) {
    name = builder.name;
    templates = new Templates(builder.templates.build());
    getters = Map.copyOf(builder.getters);
    requestValues = new RequestValues(Map.copyOf(builder.requestKinds)::get, Map.of());
    builder.permissions.forEach(permission -> permissions.put(permission, new Permission<>(this, permission)));
  }

  /**
   * Starts a type. In its templates, {@code {column}} or {@code {column:type}} stands for a column's value. Never build a template from
   * user input.
   */
  public static <R> Builder<R> builder(String name, String pathTemplate) {
    return new Builder<>(name, pathTemplate);
  }

  /** Returns its name in the policy. */
  public String name() {
    return name;
  }

  /** Returns the columns of its templates. */
  public Map<String, ColumnType> columns() {
    var columns = new LinkedHashMap<String, ColumnType>();
    templates.kinds.forEach((column, kind) -> columns.put(column, switch (kind) {
      case INT, UUID, BOOL, DECIMAL -> ColumnType.valueOf(kind.name());
      default -> ColumnType.TEXT;
    }));
    return Collections.unmodifiableMap(columns);
  }

  /** Returns one of its permissions. */
  public Permission<R> permission(String permission) {
    Permission<R> found = permissions.get(permission);
    if (found == null) {
      throw RemitException.invalid("INVALID_NAME",
          "the type " + name + " has no permission " + RemitException.quote(permission) + ": expected one of " + permissions.keySet());
    }
    return found;
  }

  /** Returns all of its permissions. */
  public List<Permission<R>> permissions() {
    return List.copyOf(permissions.values());
  }

  /**
   * Returns a row's path, parents and values.
   *
   * @throws RemitException with {@code INVALID_ROW} if a column does not fit its type, or is in the path and forms no valid segment
   */
  public Resource resource(R row) {
    return bind(read(column -> get(row, column), false));
  }

  Resource unsaved(R row) {
    return bind(read(withRandomId(column -> get(row, column)), false));
  }

  /** Null means that the row would have no resource, as without a parent that its path needs. */
  @Nullable Resource unsavedState(Map<String, Object> columns) {
    return asListed(withRandomId(columns::get), requestValues);
  }

  private Function<String, @Nullable Object> withRandomId(Function<String, @Nullable Object> row) {
    String id = templates.path.stream().map(Templates.Part::column).filter(column -> !column.isEmpty()).reduce((a, b) -> b)
        .orElseThrow(() -> RemitException.invalid("INVALID_ROW", "the type " + name + " has no ID in its path: check the row itself"));
    // A number is negative, unlike those of sequences.
    Object random = templates.kinds.get(id) == Kind.INT ? RANDOM.nextLong() | Long.MIN_VALUE : UUID.randomUUID();
    return column -> column.equals(id) ? random : row.apply(column);
  }

  /** Never fails for data that a filter passes over, or one row would break the list for everyone. Null means that it has no resource. */
  @Nullable Resource listed(R row, RequestValues shared) {
    return asListed(column -> get(row, column), shared);
  }

  /** Reads a stored row as a filter does. Null means that it has no resource. */
  @Nullable Resource state(Map<String, Object> columns) {
    return asListed(columns::get, requestValues);
  }

  private @Nullable Resource asListed(Function<String, @Nullable Object> row, RequestValues shared) {
    Map<String, String> texts = read(row, true);
    String path = templates.fill(templates.path, texts);
    Map<String, String> values = templates.values(texts);
    values.values().removeIf(text -> text.getBytes(UTF_8).length > MAX_VALUE_BYTES);
    return path.isEmpty() ? null : new Resource(path, templates.parents(texts), values, shared);
  }

  private Resource bind(Map<String, String> texts) {
    var path = new StringBuilder();
    for (Templates.Part part : templates.path) {
      String segment = templates.fill(List.of(part), texts);
      if (segment.isEmpty()) {
        String text = texts.get(part.column());
        throw invalidRow(part.column(), text == null
            ? "is null, but the path needs it: for a new row, use onUnsaved"
            : "is " + RemitException.quote(text) + ": it is in the path, so it must form a valid segment");
      }
      path.append(segment);
    }
    return new Resource(path.toString(), templates.parents(texts), templates.values(texts), requestValues);
  }

  @Nullable Object get(R row, String column) {
    var getter = getters.get(column);
    if (getter == null) {
      throw invalidRow(column, "has no getter: add it to the type with column()");
    }
    return getter.apply(requireNonNull(row, "the row is null"));
  }

  /** Leaves out the columns that are NULL. */
  Map<String, String> read(Function<String, @Nullable Object> row, boolean isListed) {
    var texts = new HashMap<String, String>();
    templates.kinds.forEach((column, kind) -> {
      Object value = row.apply(column);
      String text = value == null ? null : kind.textOf(value);
      if (text != null) {
        texts.put(column, text);
      } else if (value != null && !(isListed && kind == Kind.DECIMAL && value instanceof Number)) { // NaN meets no condition
        throw invalidRow(column, kind.mismatch(value));
      }
    });
    return texts;
  }

  private RemitException invalidRow(String column, String problem) {
    return RemitException.invalid("INVALID_ROW", "the column " + column + " of the " + name + " row " + problem).with("column", column);
  }

  /**
   * Declares a type as a policy file does.
   *
   * @param <R> its rows
   */
  public static final class Builder<R> {
    private final String name;
    private final GetListFilterRequest.Builder templates = GetListFilterRequest.newBuilder();
    private final Map<String, Function<R, ? extends @Nullable Object>> getters = new HashMap<>();
    private final Map<String, Kind> requestKinds = new HashMap<>();
    private final List<String> permissions = new ArrayList<>();

    private Builder(String name, String pathTemplate) {
      this.name = name;
      templates.setResourceTemplate(pathTemplate);
    }

    /** Adds a parent. A row with NULL in one of its columns does not have it. */
    public Builder<R> parent(String template) {
      return link("", template);
    }

    /** Adds a further hop, such as from a comment's document to its folder. */
    public Builder<R> link(String childTemplate, String parentTemplate) {
      templates.addParentTemplates(Resource.link(childTemplate, parentTemplate));
      return this;
    }

    /** Adds a condition value that comes from the row, such as {@code user:{author_id:int}}. */
    public Builder<R> value(String name, String template) {
      templates.putValueTemplates(name, template);
      return this;
    }

    /** Declares a condition value that comes from the request, with a type such as {@code bool} or {@code ip}. */
    public Builder<R> requestValue(String name, String type) {
      requestKinds.put(name, Kind.named(type));
      return this;
    }

    /** Says how to read a column of the templates. The getter returns null for NULL. */
    public Builder<R> column(String name, Function<R, ? extends @Nullable Object> getter) {
      getters.put(name, getter);
      return this;
    }

    /** Adds a permission. */
    public Builder<R> permission(String name) {
      permissions.add(name);
      return this;
    }

    /** Returns the type, which is immutable. */
    public ResourceType<R> build() {
      if (!Collections.disjoint(requestKinds.keySet(), templates.getValueTemplatesMap().keySet())) {
        throw RemitException.invalid("INVALID_TEMPLATE", "a value of the type " + name + " is also a request value: rename one of them");
      }
      return new ResourceType<>(this);
    }
  }
}
