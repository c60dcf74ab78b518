package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
)

// scaleReads changes the number of read replicas through the scale subresource, as kubectl and autoscalers do, while applications call.
func (s *stage) scaleReads(ctx context.Context, values ...string) error {
	const voters = 3
	values = append(values, "readReplicas=auto", "settings.disposable-timeout=1h") // so each has to leave by itself
	if err := s.upgrade(ctx, values...); err != nil {
		return err
	}
	if err := s.complete(ctx, voters+1); err != nil {
		return err
	}
	pid, _ := s.nodes()[voters].containers[0].running()
	for file, isMounted := range map[string]bool{"gossip-key": true, "root-key": false} {
		if _, err := os.Lstat(fmt.Sprintf("/proc/%d/root/etc/remit/secret/%s", pid, file)); (err == nil) != isMounted {
			return errors.Join(err, fmt.Errorf("a read replica has %s: %t", file, !isMounted))
		}
	}
	_, err := s.underLoad(ctx, func() error {
		for _, count := range []int{4, 0, 2} {
			scaled := s.api.send(ctx, http.MethodPatch, setPath(namespace)+"-read/scale", fmt.Sprintf(`{"spec": {"replicas": %d}}`, count))
			if err := cmp.Or(scaled, s.upgrade(ctx, values...)); err != nil { // which must keep the number
				return err
			}
			if err := s.complete(ctx, voters+count); err != nil {
				return err
			}
		}
		return nil
	})
	return cmp.Or(err, s.undisturbed())
}
