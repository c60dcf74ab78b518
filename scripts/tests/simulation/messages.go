package main

import "bytes"

// A messageKind is what a message between two nodes is to Raft.
type messageKind string

const (
	otherMessages messageKind = "other messages" // snapshots, and all that is not Raft's
	voteRequests  messageKind = "vote requests"  // and those for pre-votes
	voteResponses messageKind = "vote responses"
	appends       messageKind = "appends"
	heartbeats    messageKind = "heartbeats"
	acks          messageKind = "responses to appends and heartbeats"
)

// kindOf recognizes Raft's messages by the names of their fields, which MessagePack spells out.
func kindOf(message []byte) messageKind {
	has := func(text string) bool { return bytes.Contains(message, []byte(text)) }
	switch {
	case !has("ProtocolVersion") || has("SnapshotVersion"):
		return otherMessages
	case has("PrevLogEntry\x00") && has("Entries\xc0"): // 0 and nil
		return heartbeats
	case has("PrevLogEntry"):
		return appends
	case has("NoRetryBackoff"):
		return acks
	case has("LastLogTerm"):
		return voteRequests
	case has("Granted"):
		return voteResponses
	}
	return otherMessages
}
