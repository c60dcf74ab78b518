// Package fsm is the replicated state machine: organisations with their projects, permissions,
// roles, grants and API keys.
//
// A [State] never changes. [State.Check] and the other methods read it without locks. A
// [Command] comes from the replicated log, and a [Store] applies it and publishes the next
// state. The same log leads to the same state on every node, so this package uses no clock,
// network or randomness.
//
// This package is the top layer, with the state, the store and the commands. File names show what a file is about:
//
//   - state*.go and store.go: what is stored, its checksum and digest, and how it is published.
//   - command*.go: the list of commands and their log format. apply.go runs them, and authorize*.go checks admin permissions.
//   - cmd_*.go: what each command does.
//   - query*.go and dry_run*.go: reads of the whole state, and dry runs.
//   - snapshot*.go: the snapshot format, apart from the records of organisations.
//   - history*.go: what commands record in the audit history, and how long it is kept.
//   - api_*.go: the public names of the lower layers.
//
// The lower layers are internal packages. Each imports only the later ones:
//
//   - preview: who gains and loses access through a change.
//   - journal: the entries of the history, and their search index.
//   - project: organisations and projects, with checks and lists. The decision rules are in eval.
//   - base: IDs, errors, limits, levels and name validation.
//
// DESIGN.md says why the package is built this way.
package fsm
