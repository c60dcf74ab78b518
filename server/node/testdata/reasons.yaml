# The description of each error reason, for the table in docs/reference/api.md: one or two sentences on what it means and what the caller
# should do. They are Markdown, with links relative to that page. After a change, run: go test ./server/node -run TestReasons -update

ACTING_NAMED: >-
  The request has both `principal_id` and `acting`. Specify the principal only in `acting`.
ACTOR_NOT_BOUND: >-
  The API key cannot be bound to this actor. Use a project key outside the built-in project, and an actor that is not a group.
ACTOR_NOT_NAMED: >-
  The request has `acting` without an actor, or creates an actor's key without one. Set `actor_id`, such as `agent:invoices`.
ADDRESS_TOO_LONG: >-
  The URL is too long. Send long lists in the body of a POST, or request less at a time.
AMBIGUOUS_CLUSTER: >-
  A joining node found several clusters, and no node advertises the address that you gave. Use a gossip address that `remit members` shows.
AMBIGUOUS_CONDITION: >-
  A condition looks like a pattern or could be read in more than one way, or there are too many conditions. Rewrite them as the message
  says, or quote a value that is meant as text.
AMBIGUOUS_LIMIT: >-
  A rate limit request has both `organisation_id` and `key_id`. To limit a single key, send only `key_id`.
AMBIGUOUS_MEMBER: >-
  Several nodes of the cluster have this name. Specify one by its ID, from `ids`.
AMBIGUOUS_WILDCARD: >-
  A path has the segment `_`, which is ambiguous with a key in the perms format. Write `*` for a wildcard, or use a key in the remit format
  for a literal `_`.
ANSWER_TOO_LARGE: >-
  A grant, with its closed resources or inherited grants, does not fit in one response. Narrow the query as the message says.
API_KEY_INVALID: >-
  The API key is unknown or no longer valid, or you sent a user's token where a key is required. Check that the key is complete, belongs to
  this cluster, and has not expired or been invalidated.
API_KEY_MALFORMED: >-
  The credentials are malformed. Send exactly one header `Authorization: Bearer KEY`, in printable ASCII.
API_KEY_MISSING: >-
  The request has no credentials. Send the header `Authorization: Bearer KEY`.
API_KEY_NOT_FOUND: >-
  The request names an API key that does not exist, is no longer valid or is in another project, or a principal that must be a key but is
  not. Look up the ID with `remit key list`, and specify the key's own project.
API_KEY_OF_OTHER_PROJECT: >-
  A project key was used for another project, or for a call that concerns the whole organisation. Use an organisation key or, for a call
  within one project, a key of that project.
API_KEY_STOPPED: >-
  The API key, or the actor that it is bound to, is stopped (suspended). Ask an administrator to resume it with `remit start`.
API_KEY_UNCONFIRMED: >-
  The node does not know the key, and could not confirm whether it was just created. Retry, or use another node.
BACKUP_BEING_READ: >-
  The uploaded backup is still being read, which can take minutes. This appears in `metadata.cause` of `NOT_APPLIED`: send the request that
  commits the restore again.
BACKUP_TOO_LARGE: >-
  The nodes have too little memory to restore the backup. Add memory to every node or, if the backup fits by itself, start a new cluster
  from it with `remit recover snapshot`.
BODY_TOO_LARGE: >-
  The request body exceeds `limit` bytes. Send less at a time.
BUILT_IN_PROJECT: >-
  The built-in project, which holds the admin permissions, does not allow this change. Use your application's project, or grant and revoke
  admin permissions individually.
CALLER_NOT_A_MEMBER: >-
  A node called another node of a cluster that it was removed from or has not joined. If it belongs there, add it with `remit join`, after
  deleting its data directory if it was removed.
CALLER_NOT_CONCERNED: >-
  A node asked for something that only another node may ask for, such as that node's removal. This occurs only between nodes, so check the
  calling node's log and certificate.
CALLER_UNKNOWN: >-
  A node does not know the node that called it, and no known member responded to confirm that it has joined. Bring those members back or, if
  they are permanently lost, follow the message.
CANNOT_LEAD: >-
  The chosen node cannot become the leader now, for example because it is unreachable or has not caught up. Fix the cause in the message, or
  choose another voter.
CHANGED_SINCE: >-
  The affected data changed after the revision that your request relies on, or the history no longer shows whether it did. Read again, or
  repeat the dry run, before you retry.
CHANGE_NOT_ALONE: >-
  A transaction creates an API key together with other changes. Create the key in a separate request.
CHECKPOINT_NOT_KEPT: >-
  The node no longer has the checkpoint by which nodes compare their data, because it loaded a snapshot or has a newer checkpoint. Run the
  verification again.
CLOSED_RESOURCES: >-
  The list must exclude a closed or stopped resource, which your client or this call cannot express. Upgrade the client, or set
  `accept_closed_resources` and apply `closed_resources`; with `ListAccess`, use `BatchCheck` instead.
CLUSTER_EXISTS: >-
  The cluster is already initialised. Use its existing cluster key.
CLUSTER_FULL: >-
  The data has reached the cluster's memory limit, so writes that add data fail, while checks still work. Delete or revoke something, or ask
  an operator to [add memory](../operations/troubleshooting.md#out-of-memory).
CLUSTER_RECOVERED: >-
  The node's log predates a recovery of its cluster. Delete the node's data directory, and join it again.
COMMAND_TOO_LARGE: >-
  The write is too large for one entry of the Raft log. Split it into smaller requests.
CONDITION_NOT_MET: >-
  A precondition of the transaction failed because a grant exists or is missing, so nothing was changed. Read the current grants before you
  decide whether to retry.
CONDITION_NOT_TRANSLATABLE: >-
  A condition cannot become an exact list filter, for example because it does not fit the column's type. Correct the column's type, or send
  the value in `values`.
CURSOR_AFTER_REMOVAL: >-
  A transaction sets a cursor after a removal that is too large to finish at once, so nothing was changed. Put the removal after the cursor
  change, and repeat it until nothing remains.
CURSOR_MOVED: >-
  The cursor does not have the expected value, so nothing was changed: the batch was already applied, or another consumer is running.
  Continue from the position in `value`.
DELETION_NOT_KEPT: >-
  No deleted permission or role with this ID can be restored. Create a new one.
DISK_LOW: >-
  The write was not applied, because the leader is low on disk space and no other voter can take over. Retry after an operator has [freed
  space](../operations/troubleshooting.md#low-disk-space).
DUPLICATE_ID: >-
  Two projects of a new organisation were given the same ID. Send the request again as a new request.
ENFORCEMENT_UNSTATED: >-
  The project has grants, and these are its first [resource types](../concepts/types.md#enforcement). Set `enforced` to say whether to
  enforce them.
ENTRY_CHANGED: >-
  The provisioned user or group has changed since you read it. Read it again, and retry with its current version.
ENTRY_EXISTS: >-
  Another provisioned user or group already uses this name or identifier. Change or delete that entry first.
ENTRY_NOT_FOUND: >-
  The identity provider has provisioned no user or group with this ID. Check the ID, or provision the entry.
EVENT_NOT_FOUND: >-
  The project's history has no event at this revision that you may see. Look up the revision with `remit history --revisions`.
EVERYONE_NAMED: >-
  The request specifies both a principal and `everyone`. Omit one of them.
FIELDS_EXCLUSIVE: >-
  The fields in `field` and `other` cannot be combined. Omit one of them.
FILTER_NOT_EXPRESSIBLE: >-
  The search index's store [cannot express](list-filter.md#what-a-store-cannot-express) this list filter exactly. The message names the
  condition or grant, and what to change.
FILTER_TOO_LARGE: >-
  The list filter would exceed its [size limits](limits.md#size-limits). Narrow it with `below` or `fixed_columns`, or set `max_values` and
  check rows as you read them.
FORMATION_REFUSED: >-
  A node declined to form a new cluster with the node that asked it. Correct the nodes' configuration as the message says.
GRANT_TO_BACKUP_KEY: >-
  A backup key cannot have admin permissions. Grant them to another key.
GROUPS_UNKNOWN: >-
  The result depends on the user's groups, but the identity provider left them out of the token. Configure it to send fewer groups, or
  provision them with [SCIM](../guides/scim.md).
GROUP_BEING_DELETED: >-
  An earlier group with this name is still being deleted. Retry in a moment.
GROUP_EXISTS: >-
  The project already has a group with this name. Use that group, or choose another name.
GROUP_IN_ITSELF: >-
  The membership would make a group a member of itself, directly or through other groups. Remove a membership from the cycle first.
GROUP_IN_USE: >-
  The group's creation cannot be undone, because it now has members or belongs to another group. Remove those memberships first.
GROUP_NOT_ACTING: >-
  A group cannot be an actor. Specify an agent or a person, such as `agent:invoices`.
GROUP_NOT_FOUND: >-
  The group does not exist in the project. Check its name, or create it first.
GROUP_NOT_STOPPED: >-
  A group cannot be stopped. Stop its members, or revoke its grants.
GROUP_OF_PROVIDER: >-
  An identity provider manages this group, so you cannot change it in remit or add it to another group. Change it at the provider, and grant
  to it directly.
HAS_OPERATOR_KEY: >-
  The organisation cannot be deleted while it has a cluster key. Invalidate that key first, using another cluster key.
HEADERS_TOO_LARGE: >-
  The URL and headers together exceed `limit` bytes. Send fewer cookies or other headers, put fewer groups in tokens, and send long lists in
  the body of a POST.
HELD_FOR_LESS: >-
  The grant or key would outlast your own access. Set an expiry no later than `until`.
HISTORY_NOT_KEPT: >-
  The history no longer has all changes after your revision token or position. Read the data again, and continue with the token from that
  response.
HISTORY_TOO_LARGE: >-
  The requested history size does not fit in the nodes' memory. Request at most `limit_mib`, or add memory to every node.
ID_TAKEN: >-
  The ID for a new record is already in use. Retry with another ID, or as a new request if remit chose the ID.
IMPORT_MIXED: >-
  A later message of an import sets the project, reason, person or operation, which only the first can set. Start another import to use
  different ones.
IMPORT_QUIET: >-
  The import received no row for too long. Send the rows again without pausing.
IMPORT_TOO_LONG: >-
  The import exceeded its time limit. Send the remaining rows in another import.
INCOMPLETE_REQUEST: >-
  A required field is missing, a list has too few or too many entries, or a change must be specified in another way. Correct the request as
  the message says.
INTERNAL: >-
  The node hit an unexpected error, usually a bug in remit. Report it with the details from the node's log.
INVALID_BACKUP: >-
  The backup is corrupt or has no cluster key, or the upload has a wrong size, offset or SHA-256. Check the file with `remit snapshot
  inspect`, and start the restore again.
INVALID_BATCH_SIZE: >-
  The batch is empty or too large. Send between 1 and `most` items at a time.
INVALID_BODY: >-
  The body cannot be read or decompressed, is not the UTF-8 JSON that the endpoint takes, has an unknown or invalid field, or was sent to an
  endpoint that takes none. Correct it as the message says.
INVALID_CONDITION: >-
  A condition is malformed or too large. Write a value name, an operator and an operand, as in `amount <= 500`.
INVALID_CONSISTENCY: >-
  The consistency mode is unknown. Use `minimize_latency`, `at_least_as_fresh` or `fully_consistent`.
INVALID_CURSOR: >-
  The pagination cursor is malformed or belongs to another query. Send the one from the previous response unchanged with the same query, or
  omit it to start over.
INVALID_CURSOR_TEXT: >-
  The name or value of a transaction's cursor is invalid. Use at most `limit` printable ASCII characters; only the value may be empty, which
  deletes the cursor.
INVALID_DAYS: >-
  The number of days is outside the period for which usage is retained. Request between 1 and `highest` days.
INVALID_DESCRIPTION: >-
  The description is too long, is not valid UTF-8, or contains a control character. Shorten or correct it.
INVALID_END: >-
  The expiry is malformed, is not in the future, or is set on something that cannot expire. Send a future time, such as `2030-01-05T17:00Z`,
  and only for a grant, membership or key.
INVALID_ENTRY: >-
  A request for provisioned users or groups has invalid attributes, members, filters or paging, or deactivates a group. Correct it as the
  message says.
INVALID_FIXED_COLUMN: >-
  A fixed column of a list filter is in no template, or its value does not fit its type or form a valid path. Correct `fixed_columns`.
INVALID_GOSSIP_ADDRESS: >-
  The address to join is malformed. Specify the gossip address of a node as `host:port`.
INVALID_HEADER: >-
  A header is repeated, malformed or has an unsupported value, such as a wrong `Content-Type`. Correct the header that the message names.
INVALID_HISTORY_LIMIT: >-
  The limit on the history is too low. Use at least `lowest`, or 0 for the default.
INVALID_ID: >-
  An ID is malformed. Send it exactly as remit returned it, and not the record's name.
INVALID_KEY_ACCESS: >-
  The key's access level is unknown. Use `API_KEY_ACCESS_CHECK` or `API_KEY_ACCESS_FULL`.
INVALID_KEY_FORMAT: >-
  The key format is unknown. Use `remit` or `perms`.
INVALID_LIMIT: >-
  The request's `limit` is out of range. Use a number between 1 and `highest`.
INVALID_LINK: >-
  A link lacks its resource or parent, has `/` as either, or has a [limit](../concepts/links.md#limits) that is empty, null, a pass with
  requirements or bypassed by its path. Or the request has too many parents, or one with a limit or expiry. Correct it as the message says.
INVALID_MAPPING: >-
  The mapping cannot be registered, for example because its name or its list of patterns under `owns` is too long. Correct it as `problem`
  says.
INVALID_MAX_VALUES: >-
  A list filter's `max_values` is negative. Use a positive number, or 0 for no cap.
INVALID_MEMBER: >-
  A JSON member of an AuthZEN request has the wrong type, is too long or has an invalid value. Correct it as the message says.
INVALID_NAME: >-
  A name is empty, too long, reserved, malformed, or of a kind that the call does not take. The message states the rule to follow.
INVALID_NODE_ID: >-
  The node ID is not a UUID. Use the one in the file `node-id` in the node's data directory.
INVALID_PARAMETER: >-
  A query parameter is repeated, has an invalid value or does not apply to this format. Correct it as the message says, and encode `+` as
  `%2B`.
INVALID_PATH: >-
  A segment of the URL path has invalid percent-encoding or is not UTF-8. Percent-encode each name as UTF-8.
INVALID_POSITION: >-
  The position in the history is malformed or belongs to another project. Send a position from a response about this project unchanged, or a
  revision token.
INVALID_PRINCIPAL: >-
  The identity provider spells this principal differently. Use the spelling in `pushed_as`.
INVALID_PROVIDER: >-
  A setting of the identity provider is missing or invalid, or cannot change while it has provisioned users or groups. Correct it as the
  message says.
INVALID_QUERY: >-
  The query string is malformed. Percent-encode its values, and check the parameters against the message.
INVALID_QUOTA: >-
  The quota is negative. Use a positive number, or 0 for the default.
INVALID_RATE_LIMIT: >-
  The rate limit is out of range. Use 1 to `highest` requests per minute, -1 for no limit or, except for the cluster itself, 0 to inherit
  the limit.
INVALID_REQUEST_ID: >-
  The idempotency key in `remit-request-id` is malformed. Send a random UUID or 32 random hexadecimal digits.
INVALID_REQUIREMENT: >-
  A requirement of a permission is malformed, or its fields contradict each other. Correct it as `problem` says.
INVALID_RESOURCE_TYPE: >-
  A declaration of a resource type is invalid. Correct it as `hint` says.
INVALID_RESOURCE_URI: >-
  A resource path is malformed or not allowed in this call, such as a move of a resource into itself. Correct it as the message says.
INVALID_REVIEW: >-
  The record of an access review lacks a valid SHA-256 of its report, or has a negative count. Send 64 hexadecimal digits, and counts of 0
  or more.
INVALID_REVISION_TOKEN: >-
  The revision token is missing, malformed, from another cluster, or ahead of this cluster. Send one from this cluster's responses
  unchanged.
INVALID_ROW: >-
  An import row combines fields that do not belong together. Put each grant, membership, link or stop in
  [a row of its own](api-conventions.md#json-lines).
INVALID_SCOPE: >-
  The scope is not a resource below `/`. Specify one such as `/ws/1`, or use no scope to cover the whole project.
INVALID_SEARCH_INDEX: >-
  The [search index](list-filter.md#search-indexes) of a list filter has an unknown store or column, or an invalid field name. Correct
  `search_index`.
INVALID_SEQUENCE: >-
  A transaction in a sequence has a field that is not allowed there, or does not continue the cursor. Give each one a single `set_cursor`
  change that starts from the previous transaction's value.
INVALID_STOP: >-
  A stop on a resource names `/` or an API key. Specify a resource below `/`, or stop the principal or key in the whole project.
INVALID_TEMPLATE: >-
  A template of a list filter is malformed, does not fit `below`, or cannot be translated exactly. Correct it as `problem` says.
INVALID_TENANT: >-
  The tenant is missing, malformed or in the built-in project. Send either `tenant`, such as `/ws/1`, or `tenant_pattern`, for your
  application's project.
INVALID_VALUE: >-
  A value for conditions has an invalid name or is too long. Shorten it, or use a name that starts with a letter or `_` and has only
  letters, digits, `_`, `.` and `-`.
ISSUER_TAKEN: >-
  Another identity provider already accepts tokens with this issuer and audience. Register your own client or audience.
JOIN_UNDER_WAY: >-
  The node is already joining a cluster. Wait for that to finish, or cancel it.
LAST_OPERATOR: >-
  The change would invalidate, stop or set an expiry on the last cluster key that neither expires nor is stopped. First create another one
  without an expiry.
LAST_OWNER: >-
  The change would leave the organisation without a permanent owner key. First make another organisation key an owner, with no expiry on the
  key or its grant.
LAST_VOTER: >-
  The node is the cluster's last voter, so it cannot leave or be demoted. Add another voter first.
LEAVE_UNDER_WAY: >-
  The node is already leaving the cluster. Wait for that to finish.
LEVEL_NOT_SERVED: >-
  The cluster's [feature level](../operations/upgrade.md#feature-levels) is below the lowest that this node's release serves. Use another
  node, and [finalize the previous upgrade](../operations/upgrade.md#a-cluster-below-level-33).
LEVEL_TOO_LOW: >-
  The request or backup needs a higher [feature level](../operations/upgrade.md#feature-levels) than the cluster has, or a joining node does
  not support the cluster's level. Finish the upgrade, as `remit members` shows, or upgrade the joining node.
LIMIT_REACHED: >-
  The change would exceed a fixed [limit](limits.md#size-limits), which an operator cannot raise, or a check or list has met too many
  overlapping wildcard grants. The message names the limit and how to stay within it.
LINE_TOO_LONG: >-
  A line of a JSON Lines body exceeds `limit` bytes. Send one row per line and preserve the newlines, as `curl --data-binary` does.
LINK_CYCLE: >-
  The link would make a resource inherit from itself. Choose a parent that does not inherit from the resource.
LINK_LIMITED: >-
  A link to the parent, or to the previous parent of a move, has [limits](../concepts/links.md#limits) or expires, and `LinkResource` would
  lift that. Replace the link with `PutLink` and `previous`.
LINK_NOT_FOUND: >-
  The resource does not have the link that you are replacing, with exactly those limits, so nothing was changed. Look up its current links.
LIST_EXPIRED: >-
  The version of the data that this list's pages come from is no longer kept or its node is unreachable, or a stop or restore has
  invalidated it. Start again without a cursor, and request each page soon after the previous one.
MALFORMED_REQUEST: >-
  The request could not be decoded. Check that the client sends valid HTTP, or the protobuf message that the method takes.
DECLARED_RECORD: >-
  The change would rename or widen what a deployment declares, change its resource type, or take from one deployment what another has or
  uses. Change that deployment's policy file, and run `remit deploy`.
DEPLOYMENT_NOT_FOUND: >-
  The project has no deployment with that name. `remit deployment list` shows those that it has.
INVALID_DEPLOYMENT: >-
  The name, a digest or a declaration of a deployment is invalid. Correct what the message names.
MAPPED_RECORD: >-
  Only a mapping's relay can change the record. Change the rows of the named tables instead, or use `remit stop` to deny access at once.
  If `committed` is `true`, the rest of the write was applied, and `remaining` counts the mapped records that it has left.
MAPPINGS_OVERLAP: >-
  Another mapping of the project can yield the same record, but a record has only one writer. Give the two different paths, principals
  or names.
MAPPING_NOT_FOUND: >-
  The project has no mapping with this cursor. Start its relay, or check the name with `remit sync list`.
MEMBERSHIP_REFUSED: >-
  A node rejected another node's request for a cause that has no reason of its own, for example because the cluster has its maximum of
  disposable replicas. Follow the message.
MEMBER_IS_REPLICA: >-
  The node runs as a replica, which never votes. Restart it without `--replica` before you promote it or, if it is disposable, start a new
  node without `--disposable`.
MEMBER_MISSING: >-
  An AuthZEN request lacks a required JSON member. Add the one in `member`.
MEMBER_NOT_FOUND: >-
  No node of the cluster has this ID or name. Look it up with `remit members`.
METHOD_NOT_ALLOWED: >-
  A SCIM key or backup key called a method outside its purpose, or the method is available to no caller. In the first case, use another API
  key.
MOVE_LEAVES_MAPPING: >-
  The move would take records to a path that their mapping does not own. Change the database rows instead, or add the target to the
  mapping's `owns`.
MOVE_OF_SCOPE: >-
  The resource cannot move, because roles or groups are scoped on or below it. Delete them first, or move only resources below their scope.
NAMES_CHANGED: >-
  A concurrent request created the same permissions or roles, or changed the affected data. Retry.
NAMES_JOINED: >-
  Several groups or members seem to be joined in one string, such as `anna,ben`. Send each name as a separate list element or query
  parameter.
NAME_IN_USE: >-
  With this name, issuer or subject claim, an identity provider's users could gain an existing principal's access. Use a new provider name,
  remove that principal or, if you are changing an existing provider, confirm that they are the same people.
NESTED_GROUP: >-
  This perms.io call cannot add a group to a group. Use `AccessService.AddGroupMembers` or `remit group add`.
NODE_BUSY: >-
  The node has no capacity left for this kind of request, or for your key or organisation. Retry with backoff, send less at a time, or use
  another node.
NODE_ID_IN_USE: >-
  Another member of the cluster already has this node ID. Give each node [its own
  certificate](../operations/troubleshooting.md#duplicate-node-id).
NODE_NOT_READY: >-
  The node cannot serve requests, for example because it has not heard from the leader since it started. Retry, or use another node.
MAPPING_STALE: >-
  No relay has made progress within a mapping's [lag bound](../operations/relay.md#the-lag-bound), or has repaired it after a restore,
  so the decision could lack a revocation.
  Other nodes respond the same. Deny the request, and bring a relay back. Over HTTP, the status is 503.
OWNER_REQUIRED: >-
  The request has the header `Remit-Allow-Stale`, which needs an owner's or cluster key. Use such a key, or omit the header.
INVALID_MAX_LAG: >-
  A lag bound must be between 5 seconds and 30 days.
NODE_ON_HOLD: >-
  An operator or a restore has put the cluster [on hold](../operations/backup.md#hold-the-cluster), so it serves no checks while its data is
  repaired. Retry after the hold is released.
NODE_REMOVED: >-
  The node is no longer a member of its cluster. Use another node, and take this one out of your load balancer or address list.
NODE_SHUTTING_DOWN: >-
  The node is shutting down. Use another node.
NODE_TOO_SMALL: >-
  The node has too little memory for the cluster's data. Give it as much memory as the voters have.
NODE_UNREACHABLE: >-
  The node that you called could not reach another node. Check that node and the network between them, and retry.
NODE_WITHOUT_CLUSTER: >-
  The node belongs to no cluster yet. Use another node, or see [why it is
  waiting](../operations/troubleshooting.md#a-node-waits-for-a-cluster).
NODE_WITHOUT_GOSSIP: >-
  The node cannot discover a cluster, because gossip is disabled. Start it with a gossip address.
NOT_APPLIED: >-
  The write was not applied and never will be, so it is safe to retry on any node. If `metadata.cause` is `TIMED_OUT`, allow more time or
  send less.
NOT_A_MEMBER: >-
  The node has not joined the cluster, or was removed from it. Add it with `remit join`, after deleting its data directory if it was
  removed.
NOT_A_VOTER: >-
  The node cannot become the leader, because it is not a voter. Promote it first, or choose a voter.
NOT_CAUGHT_UP: >-
  The node cannot be promoted yet, because it is too far behind the leader. Retry when it has caught up.
NOT_EVERYWHERE: >-
  The changes are committed, but some node has not confirmed them and may still allow the old access. Fix the cause in the message, and
  repeat the request.
NO_RESOURCE_TYPES: >-
  The project has no resource types to enforce. Declare them first.
NO_SUCCESSOR: >-
  No other voter can take over as the leader. Add a voter, or fix what the message reports about the others.
NO_USER_ACCOUNTS: >-
  This perms.io call manages user accounts, which remit does not have. Let users [sign in](../guides/sign-in.md) through an identity
  provider, and grant them admin roles.
OLD_PROTOCOL: >-
  JSON Lines was requested over HTTP/1.0, usually through a proxy. Use HTTP/1.1 or later; in nginx, set `proxy_http_version 1.1`.
OPERATOR_KEY_OF_OTHER_PROJECT: >-
  A cluster key or backup key must belong to the built-in project. Create it in the project in `required`.
OPERATOR_REQUIRED: >-
  The call requires a cluster key. Use one, or ask an operator of the cluster.
ORGANISATION_NOT_FOUND: >-
  No organisation has this ID. Look it up with `remit organisation list`.
OTHER_ACTOR: >-
  The API key is bound to one actor, and the request specifies another. Specify the key's own actor, or use another key.
OTHER_CLUSTER: >-
  The node belongs to a different cluster from the one it was asked to join. Check the addresses and `--cluster-id`.
OUTCOME_UNKNOWN: >-
  The write may have been applied, or may still be. [Retry](api-conventions.md#idempotency-and-retries) with the same `remit-request-id`, or
  with `metadata.request_id` if you sent none. A change of the cluster's membership has no idempotency key, so check `remit members` before
  you repeat it.
OUTSIDE_ORGANISATION: >-
  A grant in the built-in project is on a resource outside your organisation. Grant on or below the path in `organisation_resource`.
OUTSIDE_SCOPE: >-
  A scoped role or group would be granted, included or nested outside its scope. Use it only on or below `scope`, or use an unscoped one.
OWN_KEY: >-
  A cluster key or owner key cannot invalidate or stop itself, or revoke its own owner role. Make the change with another such key.
PERMISSION_EXISTS: >-
  The project already has a permission with this name. Choose another name, or rename that permission first.
PERMISSION_IN_USE: >-
  The permission cannot be deleted, because another permission requires it, a stop names it, or it is the pass of a link. Remove that
  requirement, those stops or those links first.
PERMISSION_MISSING: >-
  The caller lacks the [admin permission](../concepts/admin-permissions.md) in `permission` on `resource`. Have it granted, or use another
  key.
PERMISSION_NOT_FOUND: >-
  The permission does not exist in the project. Check its name and the project, or create it first.
PERSON_STOPPED: >-
  The signed-in user is stopped, or the identity provider has not provisioned them as an active user. Ask an administrator to resume or
  provision them.
PROJECT_BEING_DELETED: >-
  The project name or resource belongs to a project that is still being deleted. Retry in a moment.
PROJECT_EXISTS: >-
  The organisation already has a project with this name. Use that project, or choose another name.
PROJECT_NOT_FOUND: >-
  The project does not exist in the caller's organisation. Look up its name with `remit project list`, or create it first.
PROJECT_RESTRICTION: >-
  A tenant can lift only the stops and closed resources that nobody but tenants has placed. Use a key for the whole project.
PROVIDER_AMBIGUOUS: >-
  Several identity providers match the request. Specify the provider's name and your organisation's ID.
PROVIDER_NOT_FOUND: >-
  The identity provider does not exist in the organisation. Check its name and the organisation's ID, or ask an owner to add it with
  `remit login configure`.
PROVIDER_UNREACHABLE: >-
  The node cannot verify the token, because it cannot fetch the identity provider's signing keys (JWKS). Retry, and check that the node can
  reach the provider.
QUORUM_AT_RISK: >-
  Without this node, too few healthy voters would remain for a quorum. Bring the others back first, or force the change if you accept an
  outage.
QUORUM_LOST: >-
  Too few voters are reachable to form a quorum. Restart the nodes in `members_away` or, if they are permanently lost, [recover the
  cluster](../operations/troubleshooting.md#quorum-loss).
QUOTA_EXCEEDED: >-
  The write would exceed the organisation's [quota](limits.md#quotas) of grants, memory, keys or projects. Remove some, or ask an operator
  to raise the quota.
RATE_LIMIT_EXCEEDED: >-
  The key has exceeded its [rate limit](limits.md#rate-limits) on this node. Retry after `retry_after` seconds, or ask an operator to raise
  the limit.
READ_NOT_CONFIRMED: >-
  The read needs the latest data, and the leader did not confirm it, for example during an election. Retry, or use another node.
READ_TOO_EXPENSIVE: >-
  The read would examine too much data. Query fewer resources or permissions at a time, or narrow a list filter with `below`,
  `fixed_columns` or `max_values`.
REASON_OF_CHANGE: >-
  A single change in a transaction has its own `reason`, `on_behalf_of` or `operation`. Set them on the request, which applies them to all
  of its changes.
RELAY_TOO_OLD: >-
  The mapping has redirects, which nodes no longer follow. Upgrade its relay, which migrates them.
REPAIR_PENDING: >-
  A restore or recovery has lost removals that have not been repeated. Run `remit recover revocations`, or
  [release without the repair](../operations/disaster-recovery.md#release-without-the-repair).
RESTORED_AGAIN: >-
  The cluster was restored while `remit recover revocations` was running. Run that command again.
HOLD_REQUIRED: >-
  A cluster key can act in another organisation only during a [hold](../operations/backup.md#hold-the-cluster). Use that organisation's key.
CALLER_UNVERIFIED: >-
  A restore may have brought back this [key or user](../operations/backup.md#keys-after-a-restore), so it can only take access away.
  Nothing was changed. Retry once an operator has run `remit recover revocations`.
RELEASED_AGAIN: >-
  Your hold was committed, but the cluster has since been released. See `remit history`, and repeat the hold if you still need it.
REPLICA_KEY_INVALID: >-
  The leader does not have the disposable replica's `--replica-key`. Set the same one on all voters and disposable replicas.
REPLICA_RELOAD_REQUIRED: >-
  The local replica cannot be updated from its revision. Load the project again, which the SDK does by itself.
REPLICA_REMOVED: >-
  An operator has removed this disposable replica. Delete its data directory to let it join again.
REPLICA_TOO_OLD: >-
  The local replica does not support the cluster's feature level. Upgrade the SDK.
REPLICA_TOO_SLOW: >-
  The local replica did not read an update in time. Reconnect, and check the application's CPU and network if it recurs.
REPLICA_UNSUPPORTED: >-
  A local replica cannot use a user's token or follow the built-in project. Use an API key and your application's project.
REQUEST_ID_REUSED: >-
  The idempotency key in `remit-request-id` was already used for a different request. Generate a new one for each write, and reuse it only
  for retries.
REQUEST_TOO_LARGE: >-
  The request, or a role or grant that it would produce, exceeds a [size or time limit](limits.md#size-limits). Split the request, or reduce
  what the message names; for an undo of too many changes, set `in_parts`.
REQUIREMENT_CYCLE: >-
  A permission would require itself, directly or through other permissions. Remove one of the requirements in the cycle.
RESERVED_GRANT: >-
  A tenant cannot change a direct grant of a reserved permission, and can hand one out only through a tenant-grantable role. Use such a role,
  or a key for the whole project.
RESERVED_PERMISSION: >-
  A scoped role would list a reserved permission, or already lists one that you are reserving. Have the role include a standard
  (unscoped) role that has the permission instead.
RESOURCE_LINKED: >-
  The resource cannot move by path, because there are links on or below the old or new path. Link it to a new parent instead, or remove the
  links first.
RESOURCE_NOT_CLOSED: >-
  The root `/` cannot be closed, because it inherits nothing. Specify a resource below it.
RESTORE_ENDED: >-
  This restore has ended, or another one has started. Start the restore again.
RESTORE_INCOMPLETE: >-
  The restore cannot be committed, because only part of the backup has been uploaded. Send the rest first.
RESTORE_OUT_OF_ORDER: >-
  A chunk of the backup arrived at the wrong offset. Continue from the offset in `required`.
RESTRICTED_PERMISSION: >-
  A list filter was about to ignore the requirements or stops of a permission, so the node rejected it. No request should cause this: report
  it as a bug, and use checks meanwhile.
RESTRICTIONS_NOT_EXPORTED: >-
  The export would omit restrictions, so a copy would allow more access. Upgrade the client or set `with_rules`; for JSON Lines, set
  `accept_restrictions` only if you accept their loss.
REVISION_NOT_REACHED: >-
  The node did not catch up with the required revision in time. Retry, or use another node.
REVISION_TOKEN_EXPIRED: >-
  The revision token predates a restore of the cluster's data. Discard it, and read again.
ROLE_EXISTS: >-
  The project already has a role with this name. Choose another name, or rename that role first.
ROLE_HAS_CONDITIONS: >-
  Reserved. Nodes do not return this reason.
ROLE_INCLUDED: >-
  Reserved. Nodes do not return this reason.
ROLE_IN_ITSELF: >-
  The role would include itself, directly or through other roles. Remove one of the inclusions in the cycle.
ROLE_MISSING: >-
  The call requires the admin role in `role` on `resource`. Use an owner key, or ask an owner to make the change.
ROLE_NOT_FOUND: >-
  The role does not exist in the project. Check its name and the project, or create it first.
SCIM_KEY_REQUIRED: >-
  The call requires an identity provider's SCIM key. Use the key that is [configured for that provider](../guides/scim.md).
SCOPED_NAME_IN_USE: >-
  The project cannot start to use scopes, because an unscoped role or group has a name of the scoped form, such as `reviewer@/ws/1`. Rename
  or delete it, and revoke the grants to it.
SCOPE_IMMUTABLE: >-
  Renaming or restoring the role would change its scope. Keep the same scope in the name, or create a new role.
SECOND_MAPPING: >-
  The project already has a mapping, and an authorizer waits for only one. Merge the two files, or set `authorizers_wait: false` in the
  new one if no authorizer needs to wait for it.
SECRET_SHOWN_ONCE: >-
  This is a retry of a request that created an API key, and only the first response had the secret. If that is lost, delete what `kind` and
  `id` name, and create it again with a new `remit-request-id`.
SECRET_TAKEN: >-
  Another API key already has this secret. Create the key with a new one.
SPLIT_CANCELLED: >-
  The split of a permission was cancelled before it finished, so the new permission does not exist. Start the split again if you need it.
SPLIT_UNFINISHED: >-
  An unfinished split of a permission blocks this change. Repeat that split to finish it, or delete the new permission to cancel it.
STALE_NOT_LOCAL: >-
  The node cannot confirm that its data is current, and gives a stale snapshot only to local callers. Run the command on the node's own
  machine, or restore the quorum.
STARTED_AGAIN: >-
  Your stop of a principal, in the project or on a resource, was committed but has since been lifted. See `remit history`, and repeat the
  stop with a new `remit-request-id` if you still need it.
STATE_MISMATCH: >-
  The node's data differs from that of the other nodes. Use another node, and have an operator [repair this
  one](../operations/troubleshooting.md#nodes-hold-different-data).
STATE_TOO_OLD: >-
  The node's data may be older than its staleness bound allows. Retry, or use another node.
STOPPED_RESOURCES: >-
  The list has an exception for a stop on a resource, which your client does not support. Upgrade the client, or set `accept_stops` and
  apply the exceptions of each holder.
TIMED_OUT: >-
  A preview did not finish in time; a write has this in `metadata.cause` of `NOT_APPLIED` instead. Allow more time, or request less at once.
TOKEN_INVALID: >-
  The user's sign-in token is not valid. Sign in again and, if that does not help, ask an owner to check the provider's issuer and audience.
TOO_MANY_CLOSED_RESOURCES: >-
  A move contains more than `limit` closed resources. Move the resources below first.
TOO_MANY_CONDITIONS: >-
  The role has more than `limit` conditions. Combine some, as in `region in eu, us`.
TOO_MANY_REPLICAS: >-
  Too many local replicas are following or loading from this node. Retry later, use another node, or add nodes.
TOO_MANY_STOPPED: >-
  Reserved. Nodes do not return this reason.
TOO_MANY_VALUES: >-
  The request has more than `limit` values for conditions. Send only those that the conditions use.
TOO_MANY_WAITING: >-
  Too many reads are already waiting for a newer revision on this node. Retry, or use another node.
TOO_MANY_WATCHERS: >-
  Too many requests are already waiting for events on this node. Cancel some, or use another node.
TYPE_MISMATCH: >-
  A path, link, condition or value does not fit the project's [resource types](../concepts/types.md). Correct it as `hint` says, or change
  the types.
UNDO_CONFLICT: >-
  Some of the changes [cannot be undone](undo.md), so nothing was written. Review the conflicts, and set `skip_conflicts` to undo the rest.
UNKNOWN_CODING: >-
  The request's content encoding is not supported. Use gzip, or send the body uncompressed.
UNKNOWN_METHOD: >-
  The gRPC method is unknown to this node or the leader, or the path does not take this HTTP method. Check the method and, if it is new,
  upgrade every node.
UNKNOWN_PARAMETER: >-
  The endpoint does not take this query parameter. Check its spelling, or send the field in the body if the endpoint has one.
UNKNOWN_PATH: >-
  Nothing is served at this URL path, or it names an unknown forward auth application. Check it for typos and a trailing slash, and encode a
  slash in a name as `%2F`.
UNKNOWN_PERMISSION: >-
  The permission does not exist; perms.io calls that grant, or that create or update a role, return this in place of `PERMISSION_NOT_FOUND`
  to a key in the perms format. Check its name, or create it first.
UNKNOWN_ROLE: >-
  The role does not exist; perms.io calls that grant, or that create or update a role, return this in place of `ROLE_NOT_FOUND` to a key in
  the perms format. Check its name, or create it first.
USAGE_NOT_WATCHED: >-
  Grant usage is not tracked in the built-in project. Specify your application's project.
