package io.remit.client;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.Message;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;
import permio.permissions.v1.Permissions.Acting;

/**
 * Whose access is checked.
 *
 * @param principal a user or a service, which is empty only for everyone
 * @param isEveryone whether it is an anonymous user
 * @param groups additional groups, such as those of your identity provider, each starting with {@code group:}
 * @param actor who acts on behalf of the principal, as an agent does; access is then allowed only if both have it
 */
public record Subject(String principal, boolean isEveryone, List<String> groups, @Nullable String actor) {
  /** An anonymous user. */
  public static final Subject EVERYONE = new Subject("", true, List.of(), null);

  /** Rejects an empty principal or actor, which never stands for everyone or for none. */
  public Subject {
    if (principal.isEmpty() != isEveryone || "".equals(actor)) {
      throw RemitException.invalid("INVALID_NAME", "the principal or actor is empty: pass a name, or Subject.EVERYONE");
    }
    groups = List.copyOf(groups);
  }

  /** Returns the subject for a user or a service. */
  public static Subject of(String principal) {
    return new Subject(principal, false, List.of(), null);
  }

  /** Returns a copy with these groups. */
  public Subject withGroups(Collection<String> groups) {
    return new Subject(principal, isEveryone, List.copyOf(groups), actor);
  }

  /** Returns a copy with an actor. */
  public Subject withActor(String actor) {
    return new Subject(principal, isEveryone, groups, requireNonNull(actor, "actor"));
  }

  <B extends Message.Builder> B addTo(B request) {
    if (actor != null) {
      Fields.set(request, "acting", Acting.newBuilder().setPrincipalId(principal).setEveryone(isEveryone).setActorId(actor).build());
    } else if (isEveryone) {
      Fields.set(request, "everyone", true);
    } else {
      Fields.set(request, "principal_id", principal);
    }
    return groups.isEmpty() ? request : Fields.set(request, "groups", groups);
  }
}
