package server

import "time"

// The metadata of the pipeline, as clients and nodes of other releases know it.
const (
	metadataConsistency     = "remit-consistency"
	metadataForwarded       = "remit-forwarded"
	metadataNode            = "remit-node"
	metadataOutcome         = "remit-outcome"
	metadataPeer            = "remit-peer"
	metadataPerson          = "remit-person-bin"
	metadataRateLimit       = "ratelimit"
	metadataRateLimitPolicy = "ratelimit-policy"
	metadataRetryAfter      = "retry-after"
	metadataRevision        = "remit-revision"
	metadataSeed            = "remit-seed"
	metadataToken           = "remit-token"
	outcomeAnswered         = "answered"
	outcomeNotApplied       = "not-applied"
	outcomeRefused          = "refused"
)

// The limits that tests expect of the pipeline.
const (
	attemptTimeout    = 1500 * time.Millisecond
	bulkPairs         = 100
	clockInterval     = 10 * time.Second
	clockLasts        = 5 * time.Minute
	freshnessInterval = 2 * time.Second
	loggedRejections  = 60
	maxCallMemory     = 64 << 20
	maxLookAlikes     = 10
	maxPublicName     = 256
	maxQuiet          = time.Minute
	maxReflections    = 16
	maxUnknownKeys    = 64
	maxWaitingReads   = 10_000
	readTimeout       = 5 * time.Second
	retryInterval     = 20 * time.Millisecond
	unknownKeyTimeout = time.Second
)
