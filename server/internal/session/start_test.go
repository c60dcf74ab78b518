package session

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/signin"
	"github.com/remit-io/remit/server/signin/signintest"
)

func TestSignIn(t *testing.T) {
	for site, want := range map[string]string{
		"https://remit.example.com":      "__Host-remit-session / true, __Secure-remit-renewal /console/session/ true",
		"https://example.com:8443/remit": "__Secure-remit-session /remit/ true, __Secure-remit-renewal /remit/console/session/ true",
		"http://localhost:8080":          "remit-session / false, remit-renewal /console/session/ false",
	} {
		w := newWorld(t)
		w.site = site
		w.start("role?name=a%2Fb")
		if got := w.asked.Get("redirect_uri"); got != site+"/console/session/callback" {
			t.Errorf("%s: the redirect URI is %s", site, got)
		}
		w.restart()
		got := w.send(w.comingBack("iss=" + w.issuer.URL))
		if to := got.Header().Get("Location"); to != "../role?name=a%2Fb" {
			t.Fatalf("%s: signing in leads to %q: %s", site, to, &w.log)
		}
		var cookies []string
		for _, c := range got.Result().Cookies() {
			if c.Value != "" {
				cookies = append(cookies, fmt.Sprint(c.Name, " ", c.Path, " ", c.Secure))
				if !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || strings.Contains(c.Value, w.refresh) {
					t.Errorf("%s: the cookie is %s", site, c)
				}
			}
		}
		if got := strings.Join(cookies, ", "); got != want {
			t.Errorf("%s: the cookies are %s", site, got)
		}
		w.restart()
		p := w.caller()
		if p == nil || p.Principal != "corp/anna" || len(p.Groups) != 2 || time.Until(time.UnixMilli(p.Until)) > 10*time.Minute {
			t.Errorf("%s: the caller is %+v", site, p)
		}
	}
}

func TestSignInAtDeniedAddress(t *testing.T) {
	w := newWorld(t)
	w.start("")
	w.node.Verifier = signin.New(signin.Config{SessionKey: [32]byte{1}})
	t.Cleanup(w.node.Verifier.Close)
	if to := w.send(w.comingBack("")).Header().Get("Location"); to != "../#ADDRESS_DENIED" {
		t.Errorf("a sign-in that began at another node leads to %q", to)
	}
	if started := w.start(""); started != (startAnswer{Problem: addressDenied}) {
		t.Errorf("a sign-in starts with %+v", started)
	}
}

func TestReturnsOnlyToTheConsole(t *testing.T) {
	w := newWorld(t)
	for _, view := range []string{"//example.org", "https://example.org", "../../other", `\\example.org`, "role?a\r\nb: c", "role?a#REFUSED", "role?" + strings.Repeat("a", maxViewBytes)} {
		w.start(view)
		if to := w.send(w.comingBack("")).Header().Get("Location"); to != "../" {
			t.Errorf("%q leads to %q", view, to)
		}
	}
}

func TestFailedSignIn(t *testing.T) {
	w := newWorld(t)
	access := map[string]any{"aud": nil, "client_id": signintest.Audience, "token_use": "access"}
	for name, c := range map[string]struct {
		query  string
		before func(*world)
		want   problem
		calls  int
		log    string
	}{
		"another state":     {query: "state=other", want: interrupted},
		"no state":          {query: "state=", want: interrupted},
		"another browser":   {before: func(w *world) { w.site = "https://other.example.com" }, want: interrupted},
		"late":              {before: func(w *world) { w.ahead = maxSigningIn }, want: interrupted},
		"another issuer":    {query: "iss=https://example.org", want: interrupted, log: "different issuer"},
		"a huge code":       {query: "code=" + strings.Repeat("a", maxCodeBytes+1), want: interrupted, log: "8193 bytes"},
		"denied":            {query: "error=access_denied", want: refused, log: "access_denied"},
		"a wrong code":      {query: "code=other", want: refused, calls: 1, log: "invalid_grant"},
		"down":              {before: func(w *world) { w.change = failing(502, "") }, want: unreachable, calls: 1, log: "502"},
		"another nonce":     {before: func(w *world) { w.claims["nonce"] = "other" }, want: badToken, calls: 1, log: "nonce"},
		"no nonce":          {before: func(w *world) { w.claims["nonce"] = nil }, want: badToken, calls: 1, log: "nonce"},
		"another client":    {before: func(w *world) { w.claims["aud"] = "cli" }, want: badToken, calls: 1, log: "for the client"},
		"an access token":   {before: func(w *world) { w.claims = access }, want: badToken, calls: 1, log: "for the client"},
		"an expired token":  {before: func(w *world) { w.claims["exp"] = 1000 }, want: badToken, calls: 1, log: "sign-in failed"},
		"no ID token":       {before: func(w *world) { w.change = without("id_token") }, want: badToken, calls: 1, log: "not return a signed ID token"},
		"a replaced client": {before: func(w *world) { w.configure(func(s *fsm.ProviderSettings) { s.ClientID = "new" }) }, want: noProvider},
	} {
		provider, site := w.provider, w.site
		w.start("keys")
		if c.before != nil {
			c.before(w)
		}
		to := w.send(w.comingBack(c.query)).Header().Get("Location")
		if !strings.HasSuffix(to, "#"+string(c.want)) || w.calls != c.calls || w.caller() != nil || !strings.Contains(w.log.String(), c.log) {
			t.Errorf("%s: leads to %q after %d calls, as %+v: %s", name, to, w.calls, w.caller(), &w.log)
		}
		w.provider, w.site, w.ahead, w.calls, w.change, w.claims = provider, site, 0, 0, nil, map[string]any{}
		w.log.Reset()
		w.node.warned.Store(0)
	}
}

// Another host of the domain can set a cookie without a prefix, and would sign the browser in as whom it likes.
func TestAttemptNeedsItsPrefix(t *testing.T) {
	w := newWorld(t)
	w.start("")
	r := w.comingBack("")
	r.Header.Set("Cookie", strings.TrimPrefix(r.Header.Get("Cookie"), "__Host-"))
	if to := w.send(r).Header().Get("Location"); to != "../#INTERRUPTED" {
		t.Errorf("it leads to %q", to)
	}
}

func TestStartRefuses(t *testing.T) {
	w := newWorld(t)
	for _, body := range []string{"", `{"organisation_id": "x"}`, `{"organisation_id": "` + fsm.ID{1}.String() + `", "view": "` + strings.Repeat("a", maxStartBytes) + `"}`} {
		if got := w.send(w.request("POST", prefix+"start", body)); got.Code != http.StatusBadRequest {
			t.Errorf("%.40q: %d", body, got.Code)
		}
	}
	w.issuer.SetDown(true)
	if got := w.start(""); got != (startAnswer{Problem: unreachable}) {
		t.Errorf("with an issuer that is down: %+v", got)
	}
	w.configure(func(s *fsm.ProviderSettings) { s.ClientID = "" })
	if got := w.start(""); got != (startAnswer{Problem: noProvider}) {
		t.Errorf("without a client: %+v", got)
	}
}

func TestManyGroups(t *testing.T) {
	w := newWorld(t)
	w.claims["groups"] = append(signintest.Groups(199), "admins")
	w.signIn()
	if p := w.caller(); !slices.Equal(p.Groups, []string{"group:corp/admins"}) || p.GroupsUnknown || w.renew().GroupsLeftOut != 199 {
		t.Errorf("with one group that administers: %+v, %+v", p, w.renew())
	}
	groups := signintest.Groups(150)
	for i := range groups {
		groups[i] = "admins-" + groups[i]
	}
	w.claims["groups"] = groups
	w.signIn()
	if p := w.caller(); len(p.Groups) < 50 || !p.GroupsUnknown {
		t.Errorf("with more than a cookie takes: %d groups, unknown %t", len(p.Groups), p.GroupsUnknown)
	}
}
