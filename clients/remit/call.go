package remit

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/proto/reason"
)

const (
	// patience is the time of an attempt, in the first round through all nodes. So a node that hangs costs less than a second.
	patience = 800 * time.Millisecond
	// firstPause and maxPause are those between two rounds.
	firstPause, maxPause = 50 * time.Millisecond, time.Second
)

// A call is a request that goes to one node after the other, until one answers.
type call struct {
	method          string
	request, answer proto.Message
	deadline        time.Time
	slow            time.Duration // what a healthy node may need beyond patience
	requestID       string        // of a write
	freshMapping    string        // of a read
	options         []grpc.CallOption
	failsFast       bool // in a confirmed outage
	isProbe         bool // so it tries each node once, even then

	sent    time.Time // the last attempt
	node    *node     // of the last attempt
	last    *Error    // of the attempts so far: that of a node, if there is one
	unknown bool      // whether a write may have been made
}

func (c *Client) invoke(ctx context.Context, call *call) *Error {
	if !isPrintable(call.requestID) { // gRPC would not send it, which looks like nodes that fail
		return &Error{Code: codes.InvalidArgument, Reason: "INVALID_REQUEST_ID", Message: fmt.Sprintf(
			"invalid request ID %q: expected a UUID or 32 hexadecimal digits", call.requestID)}
	}
	headers := c.headers
	if call.requestID != "" {
		headers = metadata.Join(headers, metadata.Pairs("remit-request-id", call.requestID))
	}
	if call.freshMapping != "" {
		if err := validateFreshMapping(call.freshMapping); err != nil {
			return err
		}
		headers = metadata.Join(headers, metadata.Pairs(freshMappingHeader, call.freshMapping))
	}
	ctx = metadata.NewOutgoingContext(ctx, headers) // without what the program sends to other services
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(call.deadline) {
		call.deadline = deadline
	}
	call.failsFast = isCheck(call.method) && c.failsFastFor(ctx)
	if !call.failsFast {
		return c.retry(ctx, call)
	}
	var rejection *Error
	call.isProbe, rejection = c.outage.admit(time.Now())
	if rejection != nil {
		call.last = rejection
		return c.giveUp(ctx, call)
	}
	if call.isProbe {
		defer c.outage.endProbe()
	}
	return c.retry(ctx, call)
}

func (c *Client) failsFastFor(ctx context.Context) bool {
	if a := callingAuthorizer(ctx); a != nil {
		return a.failsFast
	}
	return c.failsFast
}

// confirmedOutage returns the latest error if a call should stop retrying.
func (c *Client) confirmedOutage(call *call) *Error {
	if !call.failsFast {
		return nil
	}
	return c.outage.confirmation()
}

// retry makes attempts until one has a final result.
func (c *Client) retry(ctx context.Context, call *call) *Error {
	var tried []*node
	for limit, pause := patience, firstPause; ; {
		now := time.Now()
		if ctx.Err() != nil || c.life.Err() != nil || !now.Before(call.deadline) {
			return c.giveUp(ctx, call)
		}
		if latest := c.confirmedOutage(call); latest != nil && !call.isProbe {
			call.last = latest
			return c.giveUp(ctx, call)
		}
		node, looking := c.nodes.next(now, tried)
		if node == nil && looking != nil && len(tried) == 0 {
			c.sleep(ctx, min(pause, call.deadline.Sub(now)), looking) // another name may be found sooner
			continue
		}
		if node == nil {
			if err := c.nodes.doubt(); err != nil && len(tried) == 0 {
				call.last = &Error{Message: err.Error()}
				if isCheck(call.method) {
					c.outage.noteFailure(now, "", nil, call.last)
				}
			}
			if latest := c.confirmedOutage(call); latest != nil {
				call.last = latest
				return c.giveUp(ctx, call)
			}
			c.sleep(ctx, min(pause/2+rand.N(pause/2), call.deadline.Sub(now)), nil)
			tried, limit, pause = nil, min(2*limit, c.timeout), min(2*pause, maxPause)
			continue
		}
		call.sent, call.node = now, node
		err := c.countedAttempt(ctx, call, limit+call.slow)
		if err == nil || !isTransient(err) {
			c.nodes.note(node, true)
			// Neither a proxy nor a node that refuses the key has looked whether an earlier attempt was made.
			if err != nil && call.unknown && (err.isOfProxy || err.Code == codes.Unauthenticated || err.Code == codes.PermissionDenied) {
				return call.outcomeUnknown(err)
			}
			return err
		}
		if err.Reason != "" || call.last == nil || call.last.Reason == "" {
			call.last = err
		}
		if err.Reason == "RATE_LIMIT_EXCEEDED" {
			seconds, _ := strconv.Atoi(err.Metadata["retry_after"])
			wait := time.Duration(max(seconds, 1)) * time.Second
			if wait >= time.Until(call.deadline) {
				return c.giveUp(ctx, call)
			}
			c.sleep(ctx, wait, nil)
			continue
		}
		// A caller that had no time says nothing about the node.
		if tried = append(tried, node); ctx.Err() == nil || time.Since(now) >= patience/4 {
			c.nodes.note(node, false)
		}
	}
}

// countedAttempt makes an attempt that counts as load on the call's current node, unless it is a long poll.
func (c *Client) countedAttempt(ctx context.Context, call *call, timeout time.Duration) *Error {
	if isLongPoll(call.method) {
		return c.attempt(ctx, call, timeout)
	}
	hasSucceeded := false
	c.nodes.beginAttempt(call.node)
	defer func() { c.nodes.endAttempt(call, hasSucceeded) }() // also if an interceptor panics
	err := c.attempt(ctx, call, timeout)
	hasSucceeded = err == nil
	return err
}

// attempt asks the call's current node within a timeout and the deadline, and notes what that says about an outage.
func (c *Client) attempt(ctx context.Context, call *call, timeout time.Duration) *Error {
	remaining := call.deadline.Sub(call.sent)
	if !isCheck(call.method) {
		return call.attempt(ctx, call.node, min(timeout, remaining))
	}
	c.outage.beginAttempt()
	defer c.outage.endAttempt()
	err := call.attempt(ctx, call.node, min(timeout, remaining))
	if err == nil {
		c.outage.noteResponse(call.node.address)
		return nil
	}
	hasTimedOut := err.Code == codes.DeadlineExceeded || !time.Now().Before(call.deadline)
	isCutShort := ctx.Err() != nil || hasTimedOut && remaining < timeout
	switch evidenceOf(err, isCutShort) {
	case nodeIsUp:
		c.outage.noteResponse(call.node.address)
	case nodeIsDown:
		c.outage.noteFailure(time.Now(), call.node.address, c.nodes.addresses(), err)
	case inconclusive:
	}
	return err
}

// attempt asks one node. Its error has no reason if the node has not answered.
func (c *call) attempt(ctx context.Context, node *node, limit time.Duration) *Error {
	ctx, cancel := context.WithDeadline(ctx, c.sent.Add(limit))
	defer cancel()
	options := c.options
	var reached *peer.Peer
	if c.requestID != "" {
		reached = new(peer.Peer)
		options = append(options, grpc.Peer(reached))
	}
	failed := node.conn.Invoke(ctx, c.method, c.request, c.answer, options...)
	if failed == nil {
		return nil
	}
	err := errorOf(failed)
	if err.Reason == reason.OfCode(codes.DeadlineExceeded) || err.Reason == reason.OfCode(codes.Canceled) {
		err.Reason = "" // the node only says what this side knows
	}
	if err.Reason != "" {
		c.unknown = c.unknown || c.requestID != "" && err.Reason == OutcomeUnknown
		return err
	}
	switch _, unfit := proto.Marshal(c.request); {
	case unfit != nil:
		err.Code, err.Reason, err.Message = codes.InvalidArgument, "INVALID_TEXT", "the request contains a string that is not valid UTF-8: "+unfit.Error()
	case err.Code == codes.Internal && strings.HasPrefix(err.Message, "header list size to send violates"): // gRPC has sent nothing
		err.Code, err.Reason = codes.InvalidArgument, "HEADERS_TOO_LARGE"
		err.Message = "the API key, the token or another header, such as the reason, is too long: " + err.Message
	case err.Code == codes.Unavailable, err.Code == codes.DeadlineExceeded, err.Code == codes.Canceled, err.Code == codes.Internal, err.Code == codes.Unknown:
		_, isDialled := node.conn.(*grpc.ClientConn) // others do not say whether they have sent something
		c.unknown = c.unknown || reached != nil && (reached.Addr != nil || !isDialled)
		err.Message = node.address + ": " + err.Message
	default: // a proxy, or gRPC itself
		err.Reason, err.isOfProxy = reason.OfCode(err.Code), true
	}
	return err
}

// isTransient reports whether another attempt may end otherwise.
func isTransient(err *Error) bool {
	return err.Reason == "" || err.Code == codes.Unavailable || err.Reason == "NODE_BUSY" || err.Reason == "RATE_LIMIT_EXCEEDED"
}

// giveUp returns what is known of a call whose time is over.
func (c *Client) giveUp(ctx context.Context, call *call) *Error {
	err := cmp.Or(call.last, &Error{Message: "the deadline passed before the first attempt"})
	switch {
	case c.life.Err() != nil:
		err = &Error{Code: codes.Canceled, Reason: "CLIENT_CLOSED", Message: "the client is closed"}
	case ctx.Err() == context.Canceled:
		err = &Error{Code: codes.Canceled, Reason: reason.OfCode(codes.Canceled), Message: "the call was cancelled"}
	case err.Reason == "":
		err = &Error{Code: codes.Unavailable, Reason: NoAnswer, Message: fmt.Sprintf(
			"no node responded in time: %s; check that remit is running, and that REMIT_ADDR and REMIT_TLS_CA are correct", err.Message)}
	}
	if call.unknown {
		err = call.outcomeUnknown(err)
	}
	if deadline, ok := ctx.Deadline(); ok && !time.Now().Before(deadline) { // the context may notice a moment later
		err.cause = context.DeadlineExceeded
	}
	err.cause = cmp.Or(ctx.Err(), err.cause)
	return err
}

func (c *call) outcomeUnknown(last *Error) *Error {
	return &Error{
		Code: codes.Unavailable, Reason: OutcomeUnknown, Metadata: map[string]string{"request_id": c.requestID},
		Message: "the write may have been applied, so retry it with the same request ID: " + last.Message,
	}
}

// sleep waits for a time, or until something has happened.
func (c *Client) sleep(ctx context.Context, d time.Duration, happened <-chan struct{}) {
	select {
	case <-time.After(d):
	case <-happened:
	case <-ctx.Done():
	case <-c.life.Done():
	}
}
