package leader

import (
	"cmp"
	"context"
	"sync"

	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/wait"
)

// FirstRates sets the rate limits that a new cluster has.
type FirstRates struct {
	*rpc.Writer
	setting sync.Mutex // held while they are set
}

// await sets the first limits of a new cluster if the node that started it was killed before
// that. It ends once they are set: they are never missing again.
func (f *FirstRates) await(ctx context.Context) {
	for range wait.Every(ctx, levelInterval) {
		state, err := f.States.Store.Wait(ctx, 1)
		if err == nil && len(state.FirstRateLimits()) == 0 {
			return
		}
		if err = cmp.Or(err, f.Set(ctx)); err != nil {
			f.Logger.Debug("the initial rate limits are not set yet", "reason", err)
		}
	}
}

// Set sets the first limits of a new cluster, if this node leads and they are missing.
func (f *FirstRates) Set(ctx context.Context) error {
	f.setting.Lock()
	defer f.setting.Unlock()
	if _, self, err := f.States.Log.Leader(ctx); err != nil || !self {
		return err
	}
	for _, command := range f.States.Store.State().FirstRateLimits() {
		if err := f.Propose(ctx, command); err != nil {
			return err
		}
	}
	return nil
}
