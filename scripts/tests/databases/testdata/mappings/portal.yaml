tenant: /ws/{ws}
tables:
  users:
    tenant: null
    rules:
      - stop: {who: "user:{login}", if: disabled}
  guests: # without users whose names are text, the stop above would be unsafe
    - grant: {to: "user:{login}", role: viewer, on: ./doc/1}
  members:
    - grant: {to: "user:{user_id}", role: viewer, on: ./doc/1}
    - stop: {who: "user:{user_id}", on: ., if: suspended}
  admins:
    - grant: {to: "user:{user_id}", role: editor, on: "./doc/{doc}"}
  shares:
    with: {ban: bans.user_id = user_id}
    rules:
      - grant: {to: "user:{user_id}", role: "{role}", on: "./doc/{doc}", if: ban.user_id is null}
  reviews:
    - grant: {to: "user:{author_id}", role: editor, on: "./doc/{doc}"}
    - grant: {to: "user:{reviewer_id}", role: viewer, on: "./doc/{doc}"}
  watchers:
    tenant: /ws/{topic.ws}
    with: {topic: topics.id = topic_id}
    rules:
      - grant: {to: "user:{user_id}", role: viewer, on: "./doc/{topic.doc}"}
  assignees:
    tenant: /ws/{seat.ws}
    with: {seat: seats.id = seat_id}
    rules:
      - grant: {to: "user:{seat.user_id}", role: editor, on: "./doc/{doc}", if: hours > 0}
  blocks:
    tenant: /ws/{seat.ws}
    with: {seat: seats.id = seat_id}
    rules:
      - stop: {who: "user:{seat.user_id}", on: "./doc/{doc}", optional: true, safe_in_lists: true}
  recusals:
    tenant: /ws/{dispute.ws}
    with: {dispute: disputes.id = dispute_id}
    rules:
      - stop: {who: "user:{user_id}", on: "./doc/{dispute.doc}", optional: true, safe_in_lists: true}
  workspaces:
    - group: {name: "group:crew@."}
  crew:
    tenant: /ws/{seat.ws}
    with: {seat: seats.id = seat_id}
    rules:
      - member: {who: "user:{seat.user_id}", of: "group:crew@."}
  crew_docs:
    - grant: {to: "group:crew@.", role: viewer, on: "./doc/{doc}"}
  docs:
    with: {parent: "docs.ws = ws and docs.path = left(path, -1)"}
    rules:
      - link: {from: "./doc/{id}", to: "./doc/{parent.id}"}
  secrets:
    - close: {on: "./doc/{doc}", safe_in_lists: true}
  mirrors:
    - link: {from: "./doc/{id}", to: "/ws/{source_ws}/doc/{doc}"}
  ticks:
    tenant: null
    rules:
      - display_name: {of: /ticks, is: "{count}"}
