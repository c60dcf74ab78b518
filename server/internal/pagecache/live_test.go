package pagecache

import (
	"fmt"
	"testing"
	"time"
)

func TestLiveSurveysAreLimited(t *testing.T) {
	var s LiveSurveys
	s.Put("a", 1, maxLiveBytes/3, 0)
	s.Put("b", 2, maxLiveBytes/3, 0)
	s.Get("a", time.Second)
	s.Put("c", 3, maxLiveBytes/2, 0)
	if a, b := s.Get("a", time.Second), s.Get("b", time.Second); a != 1 || b != nil {
		t.Errorf("a is %v, and b, which was not used, is %v", a, b)
	}
	s.Clean(unusedFor + time.Second)
	if a, c := s.Get("a", time.Second), s.Get("c", time.Second); a != 1 || c != nil {
		t.Errorf("a is %v, and c, which has expired, is %v", a, c)
	}
	for i := range maxLive {
		s.Put(fmt.Sprint(i), i, 0, 0)
	}
	if a, first := s.Get("a", 0), s.Get("0", 0); a != nil || first != 0 {
		t.Errorf("among too many, a is %v, and the next is %v", a, first)
	}
}
