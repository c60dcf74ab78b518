package io.remit.tests;

import changes.v1.ChangesServiceOuterClass.Change;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import io.remit.client.Changes;
import io.remit.client.Check;
import io.remit.client.LinkLimits;
import io.remit.client.Resource;
import io.remit.client.Subject;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** The fields of a puppet's commands, questions and changes. scripts/tests/clients/puppet.go describes them. */
record Command(Map<String, Object> fields) {
  boolean has(String name) {
    return fields.containsKey(name);
  }

  String text(String name) {
    return (String) fields.getOrDefault(name, "");
  }

  int number(String name) {
    return ((Number) fields.getOrDefault(name, 0)).intValue();
  }

  @SuppressWarnings("unchecked")
  <T> List<T> list(String name) {
    return (List<T>) fields.getOrDefault(name, List.of());
  }

  @SuppressWarnings("unchecked")
  <T> Map<String, T> map(String name) {
    return (Map<String, T>) fields.getOrDefault(name, Map.of());
  }

  List<Command> each(String name) {
    return this.<Map<String, Object>>list(name).stream().map(Command::new).toList();
  }

  Subject subject() {
    return new Subject(text("principal"), has("everyone"), list("groups"), (String) fields.get("actor"));
  }

  Resource resource(String path) {
    Resource resource = Resource.of(path);
    for (String parent : this.<String>list("parents")) {
      resource = resource.withParent(parent);
    }
    for (Command link : each("links")) {
      resource = resource.withLink(link.text("resource"), link.text("parent"));
    }
    for (var value : map("values").entrySet()) {
      resource = resource.withValue(value.getKey(), value.getValue());
    }
    return resource;
  }

  Check check(String path) {
    return Check.of(text("permission"), resource(path));
  }

  /** Uses the SDK's builder of a change if it has one. */
  Change change(String kind) {
    String resource = text("resource");
    Change change = switch (has("keep_limited") || has("previous") || has("remove_stops") ? "" : kind) {
      case "add_members" -> Changes.addMembers(text("name"), list("members"));
      case "remove_members" -> Changes.removeMembers(text("name"), list("members"));
      case "link_resource" -> Changes.link(resource, text("parent"));
      case "unlink_resource" -> Changes.unlink(resource, text("parent"));
      case "put_link" -> putLink();
      case "delete_link" -> Changes.deleteLink(resource, text("parent"), limits());
      case "remove_principal" -> Changes.removePrincipal(text("principal"));
      case "remove_principal_from_resource" -> Changes.removePrincipalFromResource(text("principal"), resource);
      case "remove_resource" -> Changes.removeResource(resource);
      case "stop_on_resource" ->
          has("permissions") ? Changes.stop(subject(), resource, list("permissions")) : Changes.stop(subject(), resource);
      case "start_on_resource" ->
          has("permissions") ? Changes.start(subject(), resource, list("permissions")) : Changes.start(subject(), resource);
      default -> parse(Map.of(kind, apiFields()), Change.newBuilder()).build();
    };
    String expiry = has("at") ? text("at") : text("until");
    return expiry.isEmpty() ? change : Changes.until(Instant.parse(expiry), change);
  }

  private Change putLink() {
    if (!has("replaces")) {
      return Changes.link(text("resource"), text("parent"), limits());
    }
    var previous = new Command(map("replaces"));
    return Changes.replaceLink(text("resource"), previous.text("parent"), previous.limits(), text("parent"), limits());
  }

  private LinkLimits limits() {
    LinkLimits limits = has("holders_of") ? LinkLimits.holdersOf(text("holders_of")) : LinkLimits.NONE;
    return has("up_to") ? limits.andUpTo(text("up_to")) : limits;
  }

  /** Fills a request with the fields that it has. */
  <B extends Message.Builder> B into(B request) {
    return parse(apiFields(), request);
  }

  private Map<String, Object> apiFields() {
    var all = new HashMap<>(fields);
    String names = "principal=principal_id principal=user_id resource=resource_uri parent=parent_uri previous=previous_parent_uri "
        + "to=new_resource_uri name=role name=display_name name=permission add=add_requirements remove=remove_requirements";
    Stream.of(names.split(" ")).map(pair -> pair.split("=")).filter(pair -> has(pair[0])).forEach(p -> all.put(p[1], fields.get(p[0])));
    all.keySet().removeAll(List.of("parents", "until", "reason"));
    all.putAll(Map.of("included_roles", Map.of("roles", list("roles")), "always", !has("conditions")));
    if (has("actor")) {
      all.keySet().removeAll(List.of("principal_id", "everyone"));
      all.put("acting", Map.of("principal_id", text("principal"), "everyone", has("everyone"), "actor_id", text("actor")));
    }
    return all;
  }

  static <B extends Message.Builder> B parse(Object json, B message) {
    try {
      JsonFormat.parser().ignoringUnknownFields().merge(Support.JSON.toJson(json), message);
      return message;
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalArgumentException(e);
    }
  }

  @SuppressWarnings("unchecked")
  static Command of(String json) {
    return new Command(Support.JSON.fromJson(json, Map.class));
  }
}
