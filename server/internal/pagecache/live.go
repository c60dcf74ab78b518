package pagecache

import (
	"slices"
	"sync"
	"time"
)

// maxLive and maxLiveBytes limit the live surveys of a node.
const maxLive, maxLiveBytes = 256, 32 << 20

// LiveSurveys has work that the pages of a list share although each is read from the newest state. It keeps no version of a project, so
// the reader has to find out what has changed since. The zero value is ready.
type LiveSurveys struct {
	mu  sync.Mutex
	all []liveSurvey // the least recently used first
}

type liveSurvey struct {
	name   string
	result any // never changes
	bytes  int64
	used   time.Duration
}

// Get returns the result with a name, or nil.
func (s *LiveSurveys) Get(name string, now time.Duration) any {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, ok := s.take(name)
	if ok {
		found.used = now
		s.all = append(s.all, found)
	}
	return found.result
}

// Put adds or replaces a result. To make room, it drops those that were not used for longest.
func (s *LiveSurveys) Put(name string, result any, bytes int64, now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.take(name)
	s.all = append(s.all, liveSurvey{name: name, result: result, bytes: bytes + int64(len(name)), used: now})
	var total int64
	for i, survey := range slices.Backward(s.all) {
		total += survey.bytes
		if total > maxLiveBytes || len(s.all)-i > maxLive {
			s.all = slices.Delete(s.all, 0, i+1)
			return
		}
	}
}

// Clean drops the results that nobody uses any more.
func (s *LiveSurveys) Clean(now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, func(survey liveSurvey) bool { return now-survey.used > unusedFor })
}

func (s *LiveSurveys) take(name string) (found liveSurvey, ok bool) {
	i := slices.IndexFunc(s.all, func(survey liveSurvey) bool { return survey.name == name })
	if i < 0 {
		return found, false
	}
	found = s.all[i]
	s.all = slices.Delete(s.all, i, i+1)
	return found, true
}
