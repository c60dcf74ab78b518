// Package session signs people in to the console: OpenID Connect's authorization code flow with PKCE, in which the node is the client.
// No node stores a session. All of it is in sealed cookies that scripts cannot read, so each node of a cluster serves each request.
//
//	POST /console/session/start     answers with the address at the provider that the page is to open
//	GET  /console/session/callback  is where the provider sends the browser back to
//	POST /console/session/renew     says who is signed in, and asks the provider again if it is time
//	POST /console/session/end       signs out
package session

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/signin"
)

const (
	prefix       = "/console/session/"
	callbackPath = prefix + "callback"

	// maxUnasked is how long a session is good before the provider has to confirm it.
	maxUnasked = 10 * time.Minute
	// maxAge is how long a session can be renewed. Providers let refresh tokens live for months.
	maxAge = 24 * time.Hour
	// maxSigningIn is how long somebody may take at the provider.
	maxSigningIn = 15 * time.Minute
)

// Config is what sessions need from a node.
type Config struct {
	Verifier *signin.Verifier
	// Providers returns those of the node's newest state.
	Providers func() signin.Providers
	// Ready says why that state may lack a provider that the cluster has.
	Ready func() error
	// Administers says whether a group has a grant in the administration of an organisation.
	Administers func(organisation fsm.ID, group string) bool
	Logger      *slog.Logger
}

// A problem says why somebody is not signed in, or not for long. The page has the words. Causes are for the log alone.
type problem string

const (
	noProvider    problem = "NO_PROVIDER"    // it is gone, or has another issuer or client, or none for the console
	unreachable   problem = "UNREACHABLE"    // the provider does not answer, or the node is too busy to ask
	addressDenied problem = "ADDRESS_DENIED" // the node does not allow the provider's address
	interrupted   problem = "INTERRUPTED"    // the browser came back late, or to a sign-in that it had not begun
	refused       problem = "REFUSED"        // the provider said no
	badToken      problem = "BAD_TOKEN"      // the provider said yes, with a token that is not taken
	noRenewal     problem = "NO_RENEWAL"     // the provider gives no refresh token, or no new ID token for it
	tooOld        problem = "TOO_OLD"        // maxAge has passed
)

type handler struct {
	Config
	next     http.Handler
	now      func() time.Time
	turns    turns
	renewals renewals
	warned   atomic.Int64 // the second of the last warning
}

// Handler serves the paths of sessions. It passes all other requests on, those of the console's page with its session as their key.
func Handler(cfg Config, next http.Handler) http.Handler {
	return &handler{Config: cfg, next: next, now: time.Now}
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	step, isOurs := strings.CutPrefix(r.URL.Path, prefix)
	if !isOurs {
		h.authorize(w, r)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Referrer-Policy", "no-referrer")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	var serve func(http.ResponseWriter, *http.Request, site)
	switch step {
	case "callback":
		if allows(w, r, http.MethodGet) {
			h.callback(w, r)
		}
		return
	case "start":
		serve = h.start
	case "renew":
		serve = h.renew
	case "end":
		serve = h.end
	default:
		http.Error(w, "Unknown session endpoint.", http.StatusNotFound)
		return
	}
	if !allows(w, r, http.MethodPost) {
		return
	}
	at, err := siteOf(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	serve(w, r, at)
}

// authorize turns the cookie into the header Authorization, for the console's own page.
func (h *handler) authorize(w http.ResponseWriter, r *http.Request) {
	if r.Header[siteHeader] == nil || r.Header["Authorization"] != nil {
		h.next.ServeHTTP(w, r)
		return
	}
	at, err := siteOf(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	if token := at.read(r, sessionCookie); signin.IsToken(token) {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+token)
	}
	h.next.ServeHTTP(w, r)
}

func allows(w http.ResponseWriter, r *http.Request, method string) bool {
	if r.Method != method {
		w.Header().Set("Allow", method)
		http.Error(w, "Method not allowed: use "+method+".", http.StatusMethodNotAllowed)
	}
	return r.Method == method
}

func answer(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(body) // fails if the browser has gone
}

// warn tells the operator a cause. Anybody can bring one about, so it does that once a second, and briefly.
func (h *handler) warn(p *fsm.Provider, what, cause string) {
	if second := h.now().Unix(); h.warned.Swap(second) != second {
		h.Logger.Warn("console: "+what, "organisation", p.Organisation.String(), "provider", p.Name, "cause", cause[:min(len(cause), 500)])
	}
}
