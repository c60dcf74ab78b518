package remit

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/remit-io/remit/clients/remit/internal/token"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

const (
	minCacheAge = 100 * time.Millisecond
	maxKeyBytes = 16 << 10
	// maxKeyParents keeps a filter with a link for each resource from building keys in quadratic time.
	maxKeyParents = 100
	// maxWait is how long a node waits for a change at most. changePause is the least time between two calls that hear of one.
	maxWait, changePause = 10 * time.Second, 200 * time.Millisecond
)

// A cache keeps answers for as long as it knows that nothing has changed. All its methods work on nil.
type cache struct {
	client     *Client
	maxAge     time.Duration
	maxEntries int

	mu sync.Mutex
	// young has the answers that were used last. When it has half of all, it replaces old.
	young, old map[string]bool
	place      *token.Token // all answers are at least as fresh
	confirmed  time.Time    // place has all changes from before that
	isUsed     bool         // since the follower has last looked
	isFollowed bool
}

// get returns an answer, if it has one that is fresh enough. Otherwise it makes the reading so fresh that its answer can be kept.
func (c *cache) get(r *reading, q *Question) (allowed, known bool) {
	if c == nil || r.consistent || r.isCompared || len(q.Parents) > maxKeyParents || c.client.life.Err() != nil {
		return false, false
	}
	var space [256]byte
	key := r.appendKey(space[:0], q)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isUsed = true; !c.isFollowed {
		c.isFollowed = true
		go c.follow()
	}
	if c.place == nil || !c.place.Includes(r.token) {
		return false, false
	}
	if time.Since(c.confirmed) < c.maxAge {
		if allowed, known = c.young[string(key)]; known {
			return allowed, true
		}
		if allowed, known = c.old[string(key)]; known {
			c.store(string(key), allowed)
			return allowed, true
		}
	}
	r.token, r.isGiven = c.place, false
	return false, false
}

// put keeps an answer, unless the cache has heard of changes that it may miss.
func (c *cache) put(r *reading, q *Question, allowed bool, answerToken string) {
	if c == nil || len(q.Parents) > maxKeyParents {
		return
	}
	key, answered := r.appendKey(nil, q), token.Parse(answerToken)
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(key) <= maxKeyBytes && c.place != nil && answered.Includes(c.place) {
		c.store(string(key), allowed)
	}
}

func (c *cache) store(key string, allowed bool) {
	if c.young == nil || len(c.young) >= max(c.maxEntries/2, 1) {
		if c.old, c.young = c.young, map[string]bool{}; c.maxEntries == 1 {
			c.old = nil
		}
	}
	c.young[key] = allowed
}

// follow hears of changes for as long as questions come.
func (c *cache) follow() {
	wait := min(c.maxAge/3, maxWait)
	for after, goOn := c.goOn(); goOn; after, goOn = c.goOn() {
		began, answer := time.Now(), new(historyv1.AwaitChangeResponse)
		call := call{
			method:  historyv1.HistoryService_AwaitChange_FullMethodName,
			request: &historyv1.AwaitChangeRequest{ProjectName: c.client.project, After: after, WaitMs: int32(wait.Milliseconds())},
			answer:  answer, slow: wait, deadline: began.Add(wait + c.client.timeout),
		}
		err, pause := c.client.invoke(c.client.life, &call), max(wait, time.Second)
		c.mu.Lock()
		switch {
		case err == nil:
			c.place, c.confirmed, pause = token.Parse(answer.Token), call.sent, wait
			if answer.Changed {
				c.young, c.old, pause = nil, nil, min(wait, changePause)
			}
		case !isTransient(err):
			c.young, c.old, c.place = nil, nil, nil
		}
		c.mu.Unlock()
		c.client.sleep(c.client.life, pause-time.Since(began), nil)
	}
}

// goOn says whether the follower is still needed, and where it is.
func (c *cache) goOn() (after string, needed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isFollowed, c.isUsed = c.isUsed && c.client.life.Err() == nil, false
	if c.place != nil {
		after = c.place.Text
	}
	return after, c.isFollowed
}

// appendKey writes a question's key in the cache. A decision that was exempt from a lag bound must not serve a call that is not.
func (r *reading) appendKey(key []byte, q *Question) []byte {
	key = binary.AppendUvarint(key, uint64(len(r.freshMapping)))
	return q.appendKey(append(key, r.freshMapping...))
}

// appendKey writes all that the answer depends on. No two questions have the same key.
func (q *Question) appendKey(key []byte) []byte {
	text := func(key []byte, text string) []byte {
		return append(binary.AppendUvarint(key, uint64(len(text))), text...)
	}
	counts := 2 * uint64(len(q.Subject.Groups))
	if q.Subject.Everyone {
		counts++
	}
	key = text(text(text(text(binary.AppendUvarint(key, counts), q.Subject.Principal), q.Subject.Actor), q.Permission), q.Resource)
	for _, group := range q.Subject.Groups {
		key = text(key, group)
	}
	key = binary.AppendUvarint(key, uint64(len(q.Parents)))
	for _, link := range q.Parents {
		key = text(text(key, link.Resource), link.Parent)
	}
	if len(q.Values) > 0 {
		for _, name := range slices.Sorted(maps.Keys(q.Values)) {
			key = text(text(key, name), q.Values[name])
		}
	}
	return key
}
