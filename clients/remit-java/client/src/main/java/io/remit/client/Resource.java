package io.remit.client;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.Message;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import permio.permissions.v1.Permissions.Link;

/** A path, with the parents and condition values that a request sends. It is immutable. {@link ResourceType#resource} gives a row's. */
public final class Resource {
  private final String path;
  private final List<Link> parents;
  private final Map<String, String> values;
  private final RequestValues requestValues;

  Resource(String path, List<Link> parents, Map<String, String> values, RequestValues requestValues) {
    this.path = requireNonNull(path, "path");
    this.parents = List.copyOf(parents);
    this.values = Map.copyOf(values);
    this.requestValues = requestValues;
  }

  /** Returns the resource with a path. If that contains user input, build it with {@link Names#path}. */
  public static Resource of(String path) {
    return new Resource(path, List.of(), Map.of(), RequestValues.UNTYPED);
  }

  /** Returns a copy that also inherits from a parent. Take parents from your rows, never from the request. */
  public Resource withParent(String parent) {
    return withLink("", parent);
  }

  /** Returns a copy with a further hop, such as from a comment's document to its folder. */
  public Resource withLink(String child, String parent) {
    return new Resource(path, Stream.concat(parents.stream(), Stream.of(link(child, parent))).toList(), values, requestValues);
  }

  /**
   * Returns a copy with a value for conditions. The resource of a generated type takes only the policy's request values.
   *
   * @param value a string, number, boolean, enum, UUID or IP address; null is a missing value, which meets no condition
   */
  public Resource withValue(String name, @Nullable Object value) {
    return new Resource(path, parents, values, requestValues.with(name, value));
  }

  /** Returns the path. */
  public String path() {
    return path;
  }

  /** Returns the links that a request sends. */
  public List<Link> parents() {
    return parents;
  }

  /** Returns the values that a request sends. */
  public Map<String, String> values() {
    return requestValues.addTo(values);
  }

  boolean isSameAs(Resource other) {
    return path.equals(other.path) && parents.equals(other.parents) && values().equals(other.values());
  }

  Resource withRequestValues(UnaryOperator<RequestValues> change) {
    return new Resource(path, parents, values, change.apply(requestValues));
  }

  <B extends Message.Builder> B addTo(B request) {
    return Fields.set(Fields.set(request, "resource_uri", path), "parents", parents);
  }

  static Link link(String child, String parent) {
    return Link.newBuilder().setResourceUri(child).setParentUri(parent).build();
  }
}
