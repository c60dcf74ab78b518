package io.remit.client;

import access.v1.AccessServiceOuterClass.AddGroupMembersRequest;
import access.v1.AccessServiceOuterClass.RemoveGroupMembersRequest;
import access.v1.AccessServiceOuterClass.StartOnResourceRequest;
import access.v1.AccessServiceOuterClass.StopOnResourceRequest;
import changes.v1.ChangesServiceOuterClass.Change;
import changes.v1.ChangesServiceOuterClass.DeleteLinkRequest;
import changes.v1.ChangesServiceOuterClass.LinkResourceRequest;
import changes.v1.ChangesServiceOuterClass.PreviousLink;
import changes.v1.ChangesServiceOuterClass.PutLinkRequest;
import changes.v1.ChangesServiceOuterClass.RemovePrincipalFromResourceRequest;
import changes.v1.ChangesServiceOuterClass.RemovePrincipalRequest;
import changes.v1.ChangesServiceOuterClass.RemoveResourceRequest;
import changes.v1.ChangesServiceOuterClass.UnlinkResourceRequest;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import permio.permissions.v1.Permissions.GrantUserPermissionsAndRolesOnResourceRequest;
import permio.permissions.v1.Permissions.RevokeUserPermissionsAndRolesOnResourceRequest;

/** Builds the common changes of a {@link Transaction}. For the others, use {@code Change.newBuilder()}. */
public final class Changes {
  private Changes() {}

  /** Grants a role on a resource and everything below it, to a user, a service or a group. */
  public static Change grantRole(String principal, String role, String resource) {
    var grant = GrantUserPermissionsAndRolesOnResourceRequest.newBuilder().setUserId(principal).setResourceUri(resource);
    return Change.newBuilder().setGrant(grant.addRoles(role)).build();
  }

  /** Grants a permission on a resource and everything below it. */
  public static Change grantPermission(String principal, String permission, String resource) {
    var grant = GrantUserPermissionsAndRolesOnResourceRequest.newBuilder().setUserId(principal).setResourceUri(resource);
    return Change.newBuilder().setGrant(grant.addPermissions(permission)).build();
  }

  /** Revokes a role that was granted on exactly this resource. */
  public static Change revokeRole(String principal, String role, String resource) {
    var revoke = RevokeUserPermissionsAndRolesOnResourceRequest.newBuilder().setUserId(principal).setResourceUri(resource);
    return Change.newBuilder().setRevoke(revoke.addRoles(role)).build();
  }

  /** Revokes a permission that was granted on exactly this resource. */
  public static Change revokePermission(String principal, String permission, String resource) {
    var revoke = RevokeUserPermissionsAndRolesOnResourceRequest.newBuilder().setUserId(principal).setResourceUri(resource);
    return Change.newBuilder().setRevoke(revoke.addPermissions(permission)).build();
  }

  /** Adds members to a group. */
  public static Change addMembers(String group, List<String> members) {
    return Change.newBuilder().setAddMembers(AddGroupMembersRequest.newBuilder().setName(group).addAllMembers(members)).build();
  }

  /** Removes members from a group. */
  public static Change removeMembers(String group, List<String> members) {
    return Change.newBuilder().setRemoveMembers(RemoveGroupMembersRequest.newBuilder().setName(group).addAllMembers(members)).build();
  }

  /** Makes a grant, a membership or a link expire. For {@link #deleteLink}, it schedules the removal. */
  public static Change until(Instant expiry, Change change) {
    Change.Builder expiring = change.toBuilder().setUntil(expiry.toString());
    // The changes that work at any feature level cannot expire.
    if (change.hasLinkResource() && !change.getLinkResource().hasPreviousParentUri()) {
      LinkResourceRequest link = change.getLinkResource();
      expiring.setPutLink(putLinkRequest(link.getResourceUri(), link.getParentUri(), LinkLimits.NONE));
    } else if (change.getUnlinkResource().getKeepLimited()) {
      UnlinkResourceRequest link = change.getUnlinkResource();
      expiring.setDeleteLink(deleteLinkRequest(link.getResourceUri(), link.getParentUri(), LinkLimits.NONE));
    }
    return expiring.build();
  }

  /** Makes a resource inherit from a parent. */
  public static Change link(String resource, String parent) {
    return Change.newBuilder().setLinkResource(LinkResourceRequest.newBuilder().setResourceUri(resource).setParentUri(parent)).build();
  }

  /** Adds a link with limits, and keeps any other links to that parent. To change a limit, use {@link #replaceLink}. */
  public static Change link(String resource, String parent, LinkLimits limits) {
    if (limits.equals(LinkLimits.NONE)) { // this works at any feature level
      return link(resource, parent);
    }
    return Change.newBuilder().setPutLink(putLinkRequest(resource, parent, limits)).build();
  }

  /**
   * Replaces one of a resource's links, for a move or a change of limits. The new link keeps its expiry, unless {@link #until} sets one.
   * If the previous link does not exist, the commit fails with {@code LINK_NOT_FOUND}.
   */
  public static Change replaceLink(String resource, String previousParent, LinkLimits previousLimits, String parent, LinkLimits limits) {
    var previous = PreviousLink.newBuilder().setParentUri(previousParent);
    Optional.ofNullable(previousLimits.pass).ifPresent(previous::setHoldersOf);
    Optional.ofNullable(previousLimits.role).ifPresent(previous::setUpTo);
    return Change.newBuilder().setPutLink(putLinkRequest(resource, parent, limits).setPrevious(previous)).build();
  }

  /** Removes the link that has exactly these limits, if it exists. */
  public static Change deleteLink(String resource, String parent, LinkLimits limits) {
    if (limits.equals(LinkLimits.NONE)) { // this works at any feature level
      var unlink = unlink(resource, parent).getUnlinkResource().toBuilder();
      return Change.newBuilder().setUnlinkResource(unlink.setKeepLimited(true)).build();
    }
    return Change.newBuilder().setDeleteLink(deleteLinkRequest(resource, parent, limits)).build();
  }

  /** Removes all links from a resource to a parent, whatever their limits are. */
  public static Change unlink(String resource, String parent) {
    return Change.newBuilder().setUnlinkResource(UnlinkResourceRequest.newBuilder().setResourceUri(resource).setParentUri(parent)).build();
  }

  /** Suspends all access of a principal, or of everyone, on and below a resource. */
  public static Change stop(Subject who, String resource) {
    var stop = StopOnResourceRequest.newBuilder().setPrincipalId(principalOf(who)).setEveryone(who.isEveryone());
    return Change.newBuilder().setStopOnResource(stop.setResourceUri(resource)).build();
  }

  /** Suspends one or more permissions. */
  public static Change stop(Subject who, String resource, List<String> permissions) {
    var stop = stop(who, resource).getStopOnResource().toBuilder();
    return Change.newBuilder().setStopOnResource(stop.addAllPermissions(requireSome(permissions))).build();
  }

  /** Lifts all stops of a principal, or of everyone, on a resource. */
  public static Change start(Subject who, String resource) {
    var start = StartOnResourceRequest.newBuilder().setPrincipalId(principalOf(who)).setEveryone(who.isEveryone());
    return Change.newBuilder().setStartOnResource(start.setResourceUri(resource)).build();
  }

  /** Lifts the stop of one or more permissions. */
  public static Change start(Subject who, String resource, List<String> permissions) {
    var start = start(who, resource).getStartOnResource().toBuilder();
    return Change.newBuilder().setStartOnResource(start.addAllPermissions(requireSome(permissions))).build();
  }

  /**
   * Removes all grants and memberships of a principal. If a mapping owns some, the commit removes the others, and then fails with
   * {@code MAPPED_RECORD}.
   */
  public static Change removePrincipal(String principal) {
    return Change.newBuilder().setRemovePrincipal(RemovePrincipalRequest.newBuilder().setPrincipalId(principal)).build();
  }

  /** Removes a principal from one tenant: its grants on and below a resource, and its memberships in the groups whose scope is there. */
  public static Change removePrincipalFromResource(String principal, String resource) {
    var removal = RemovePrincipalFromResourceRequest.newBuilder().setPrincipalId(principal).setResourceUri(resource);
    return Change.newBuilder().setRemovePrincipalFromResource(removal).build();
  }

  /** Removes all grants, links and display names on and below a resource, and the roles and groups whose scope is there. */
  public static Change removeResource(String resource) {
    return Change.newBuilder().setRemoveResource(RemoveResourceRequest.newBuilder().setResourceUri(resource)).build();
  }

  private static PutLinkRequest.Builder putLinkRequest(String resource, String parent, LinkLimits limits) {
    var request = PutLinkRequest.newBuilder().setResourceUri(resource).setParentUri(parent);
    Optional.ofNullable(limits.pass).ifPresent(request::setHoldersOf);
    Optional.ofNullable(limits.role).ifPresent(request::setUpTo);
    return request;
  }

  private static DeleteLinkRequest.Builder deleteLinkRequest(String resource, String parent, LinkLimits limits) {
    var request = DeleteLinkRequest.newBuilder().setResourceUri(resource).setParentUri(parent);
    Optional.ofNullable(limits.pass).ifPresent(request::setHoldersOf);
    Optional.ofNullable(limits.role).ifPresent(request::setUpTo);
    return request;
  }

  private static String principalOf(Subject who) {
    if (who.actor() != null || !who.groups().isEmpty()) {
      throw RemitException.invalid("INVALID_NAME", "a stop is for one principal or everyone: pass a subject without groups or an actor");
    }
    return who.principal();
  }

  /** To a node, an empty list means all. */
  private static List<String> requireSome(List<String> permissions) {
    if (permissions.isEmpty()) {
      throw RemitException.invalid("INCOMPLETE_REQUEST", "the list of permissions is empty: omit it to mean all permissions");
    }
    return permissions;
  }
}
