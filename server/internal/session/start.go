package session

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"

	"golang.org/x/oauth2"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/signin"
)

const (
	maxStartBytes = 16 << 10
	// maxViewBytes leaves room in the cookie. Who comes from a longer address returns to the overview.
	maxViewBytes = 1500
	maxCodeBytes = 8 << 10
)

// viewForm is that of an address after /console/. Nothing of this form leads out of the console.
var viewForm = regexp.MustCompile(`^[a-z]*(\?[!"$-~]*)?$`)

// An attempt is a sign-in that a browser has begun.
type attempt struct {
	Client                 client
	Site                   site
	View                   string // to return to
	State, Nonce, Verifier string
	Until                  int64 // in Unix milliseconds
}

type startRequest struct {
	Provider     string `json:"provider"`
	Organisation string `json:"organisation_id"`
	View         string `json:"view"`
}

type startAnswer struct {
	URL     string  `json:"url,omitempty"`
	Problem problem `json:"problem,omitempty"`
}

// start begins a sign-in.
func (h *handler) start(w http.ResponseWriter, r *http.Request, at site) {
	var asked startRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxStartBytes)).Decode(&asked); err != nil {
		http.Error(w, fmt.Sprintf("Invalid request body: expected JSON of at most %d bytes, with provider, organisation_id and view.", maxStartBytes), http.StatusBadRequest)
		return
	}
	if len(asked.View) > maxViewBytes || !viewForm.MatchString(asked.View) {
		asked.View = ""
	}
	organisation, ok := fsm.ParseID(asked.Organisation)
	if !ok {
		http.Error(w, "Invalid organisation_id: expected an organisation ID.", http.StatusBadRequest)
		return
	}
	p, ok := h.Providers().FindProvider(organisation, asked.Provider)
	if !ok || p.ClientID == "" {
		answer(w, startAnswer{Problem: h.missing()})
		return
	}
	ctx, done, ok := h.asking(signingIn, p)
	if !ok {
		answer(w, startAnswer{Problem: unreachable})
		return
	}
	defer done()
	config, endpoints, err := h.configOf(ctx, p)
	if err != nil {
		h.warn(p, "cannot start a sign-in", err.Error())
		answer(w, startAnswer{Problem: unreached(err)})
		return
	}
	a := attempt{
		Client: clientOf(p), Site: at, View: asked.View, State: rand.Text(), Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier(),
		Until: h.now().Add(maxSigningIn).UnixMilli(),
	}
	config.RedirectURL = at.redirectURI()
	at.write(w, attemptCookie, h.seal(attemptCookie, a))
	options := append(endpoints.OfflineOptions(p.Issuer, config.Scopes), oauth2.S256ChallengeOption(a.Verifier), oauth2.SetAuthURLParam("nonce", a.Nonce))
	answer(w, startAnswer{URL: config.AuthCodeURL(a.State, options...)})
}

// unreached returns the problem of a sign-in that could not read the provider's endpoints.
func unreached(err error) problem {
	if signin.IsAddressDenied(err) {
		return addressDenied
	}
	return unreachable
}

// callback ends a sign-in, and sends the browser back to the console. The fragment of that address says what went wrong.
func (h *handler) callback(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	a, ok := h.attemptOf(r, query.Get("state"))
	failed := interrupted
	if ok {
		a.Site.write(w, attemptCookie, "")
		var c cookies
		if c, failed = h.redeem(a, query); failed == "" {
			c.write(w, a.Site)
		}
	}
	to := "../" + a.View
	if failed != "" {
		to += "#" + string(failed)
	}
	w.Header().Set("Location", to) // relative, as a proxy may have put a path in front
	w.WriteHeader(http.StatusSeeOther)
}

// attemptOf returns the attempt of this browser that has a state. Only the attempt knows the site, and so what its cookie is called.
func (h *handler) attemptOf(r *http.Request, state string) (attempt, bool) {
	for _, start := range []string{"__Host-", "__Secure-", ""} {
		name := start + attemptCookie.name
		var a attempt
		if h.open(attemptCookie, valueOf(r, name), &a) && a.Site.nameOf(attemptCookie) == name &&
			subtle.ConstantTimeCompare([]byte(a.State), []byte(state)) == 1 && h.now().UnixMilli() < a.Until {
			return a, true
		}
	}
	return attempt{}, false
}

// redeem makes a session of what the provider has sent the browser back with.
func (h *handler) redeem(a attempt, query url.Values) (cookies, problem) {
	p, failed := h.providerOf(a.Client)
	if failed != "" {
		return cookies{}, failed
	}
	fail := func(failed problem, cause string) (cookies, problem) {
		h.warn(p, "sign-in failed", cause)
		return cookies{}, failed
	}
	code := query.Get("code")
	switch {
	case query.Has("iss") && query.Get("iss") != p.Issuer: // RFC 9207: this code is not for this provider to see
		return fail(interrupted, "the authorization response is from a different issuer: "+query.Get("iss"))
	case query.Has("error"):
		return fail(refused, "the provider returned the error "+query.Get("error")+" "+query.Get("error_description"))
	case code == "" || len(code) > maxCodeBytes:
		return fail(interrupted, fmt.Sprintf("the authorization code is missing or too long (%d bytes)", len(code)))
	}
	ctx, done, ok := h.asking(signingIn, p)
	if !ok {
		return cookies{}, unreachable
	}
	defer done()
	config, _, err := h.configOf(ctx, p)
	if err != nil {
		return fail(unreached(err), err.Error())
	}
	config.RedirectURL = a.Site.redirectURI()
	tokens, err := config.Exchange(ctx, code, oauth2.VerifierOption(a.Verifier))
	if signin.IsAddressDenied(err) {
		return fail(addressDenied, err.Error())
	} else if err != nil {
		return fail(failure(err))
	}
	who, failed, cause := h.identify(ctx, p, idTokenOf(tokens))
	if failed != "" {
		return fail(failed, cause)
	}
	if who.nonce != a.Nonce {
		return fail(badToken, "the ID token's nonce does not match this sign-in")
	}
	c, _ := h.issue(p, who.person, renewal{
		Client: a.Client, RefreshToken: tokens.RefreshToken, TokenEnd: who.end.UnixMilli(), End: h.now().Add(maxAge).UnixMilli(),
	})
	return c, ""
}
