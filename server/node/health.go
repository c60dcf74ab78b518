package node

import (
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"

	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/ingress"
)

// withHealth adds health checks to the REST API. It is no http.ServeMux, which redirects paths
// with a double slash: resource URIs have them. Only the files of the console say that they may be stored.
func (n *Node) withHealth(api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer n.rescue(w, r)
		defer answered(r)
		forbidStoring(w)
		n.lastAnswer(w, callerOf(r))
		if len(n.cfg.TrustedProxies) > 0 {
			r = r.WithContext(n.behindProxy(r.Context(), r.Header.Values("X-Forwarded-For")))
		}
		switch r.URL.Path {
		case "/livez":
			fmt.Fprintln(w, "ok")
		case "/readyz":
			if err := n.ready(server.IsLocal(r.Context())); err != nil {
				http.Error(w, status.Convert(err).Message(), http.StatusServiceUnavailable)
				return
			}
			fmt.Fprintln(w, "ok")
		case "/metrics":
			n.metricsWithKey(w, r)
		default:
			api.ServeHTTP(w, r)
		}
	})
}

// forbidStoring keeps caches between the caller and the node from giving an answer to anybody else, or again when it is
// not right any more. Nearly every answer depends on the key and the moment.
func forbidStoring(w http.ResponseWriter) { w.Header()["Cache-Control"] = noStore }

var noStore = []string{"no-store"}

// answered tells the listener that the connection of this request, which may have no key, was
// answered, as a health check is.
func answered(r *http.Request) { callerOf(r).Answered() }

// callerOf returns who has sent a request, as the server has put it there.
func callerOf(r *http.Request) ingress.Caller {
	p, _ := peer.FromContext(r.Context())
	return p.Addr.(ingress.Caller)
}

// rescue turns a panic into one failed request.
func (n *Node) rescue(w http.ResponseWriter, r *http.Request) {
	v := recover()
	if v == http.ErrAbortHandler { // which ends the connection, so that half an answer is not taken for all of it
		panic(v)
	}
	if v != nil {
		n.logger.Error("a request panicked: this is a bug in remit, please report it", "method", r.Method, "panic", v, "stack", string(debug.Stack()))
		http.Error(w, "internal error: this is a bug in remit; see this node's log for details", http.StatusInternalServerError)
	}
}

// Ready says why the node does not answer yet, nil if it does.
func (n *Node) Ready() error { return n.ready(true) }

// ready says why the node does not answer yet, nil if it does. It names other nodes only to callers
// who may know them.
func (n *Node) ready(mayKnow bool) error {
	s := n.server.Load()
	if s == nil {
		return errStarting
	}
	err := s.Ready()
	switch {
	case err == nil:
		return nil
	case !n.cluster.HasState() && mayKnow:
		return errors.New("this node belongs to no cluster yet: " + n.cluster.Waiting())
	case !n.cluster.HasState():
		return errors.New("this node belongs to no cluster yet: see its log for the reason")
	case !mayKnow:
		return err
	}
	if why := n.cluster.AwaitsFirst(); why != "" {
		return errors.New(why)
	}
	if why := n.cluster.Waiting(); why != "" {
		return fmt.Errorf("%s; %s", status.Convert(err).Message(), why)
	}
	return err
}
