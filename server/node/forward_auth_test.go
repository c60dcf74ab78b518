package node

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/cluster/clustertest"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/auditlog"
	"github.com/remit-io/remit/server/signin/signintest"
)

const proxyRoutes = `applications:
  wiki:
    project: production
    provider: corp
    cors-preflight: true
    routes: &routes
      - {match: "GET /static/{path...}", public: true}
      - {match: "GET,PUT /wiki/{page}", permission: read, resource: "/wiki/{page}"}
      - {match: "GET /shared/{page}", permission: read, resource: "/shared/{page}", anonymous: true}
      - {match: "GET /elsewhere", permission: read, resource: /wiki, project: staging}
      - {match: "status.example.com/{path...}", public: true}
  intranet: {project: production, user-header: X-User, consistency: fully_consistent, routes: *routes}
  prefixed: {project: production, user-header: X-User, user-prefix: corp/, routes: *routes}
  unknown-provider: {project: production, provider: nobody, routes: *routes}
  of-another: {project: production, provider: corp, organisation: 0f8fad5b-d9cb-469f-a165-70867728950e, routes: *routes}
`

// A proxied workplace has proxyRoutes. corp/anna may read /wiki/1, and everyone /shared/1.
type proxied struct {
	*workplace
	test              *testing.T
	key, keyID        string // the proxy's
	routes, decisions string // files
	log               *clustertest.Log
}

func openProxied(t *testing.T) *proxied {
	t.Helper()
	dir, cfg := t.TempDir(), testConfig(t, t.TempDir())
	p := &proxied{test: t, routes: filepath.Join(dir, "routes.yaml"), decisions: filepath.Join(dir, "decisions"), log: &clustertest.Log{}}
	p.writeRoutes(proxyRoutes)
	var err error
	if cfg.Decisions.Target, err = auditlog.ParseTarget(p.decisions); err != nil {
		t.Fatal(err)
	}
	cfg.ForwardAuthRoutes, cfg.Logger = p.routes, p.log.Logger()
	p.workplace = openWorkplace(t, cfg, nil)
	p.keyID, p.key = p.createKey(project, "")
	p.grant("corp/anna", "/wiki/1")
	p.grant("", "/shared/1")
	return p
}

func (p *proxied) writeRoutes(text string) {
	p.test.Helper()
	if err := os.WriteFile(p.routes, []byte(text), 0o600); err != nil {
		p.test.Fatal(err)
	}
}

func (p *proxied) createKey(project, role string) (id, secret string) {
	p.t.Helper()
	created, err := organisationv1.NewOrganisationServiceClient(p.local).CreateAPIKey(p.as(rootKey),
		&organisationv1.CreateAPIKeyRequest{ProjectName: project, Name: "proxy", Role: role})
	p.must(nil, err)
	return created.ApiKey.Id, created.ApiKey.Key
}

// grant grants read. The empty principal is everyone.
func (p *proxied) grant(principal, resource string) {
	p.t.Helper()
	p.must(permissionsv1.NewPermissionsServiceClient(p.local).GrantUserPermissionsAndRolesOnResource(p.as(rootKey),
		&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			ProjectName: project, UserId: principal, Everyone: principal == "", ResourceUri: resource, Permissions: []string{"read"},
		}))
}

func (p *proxied) bearer(claims tokenClaims) string {
	return "Authorization: Bearer " + p.idp.Token(claims)
}

// send sends a request exactly as it is written.
func (p *proxied) send(line, host string, headers ...string) (*http.Response, string) {
	p.t.Helper()
	conn, err := net.Dial("tcp", p.node.HTTPAddr())
	p.must(nil, err)
	defer func() { _ = conn.Close() }()
	p.must(io.WriteString(conn, strings.Join(slices.Concat([]string{line + " HTTP/1.1", "Host: " + host}, headers), "\r\n")+"\r\n\r\n"))
	response, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: strings.Fields(line)[0]})
	p.must(nil, err)
	body, err := io.ReadAll(response.Body)
	p.must(nil, err)
	return response, string(body)
}

// ask asks about "METHOD [HOST]TARGET" as a proxy does, and returns the status with the principal or the challenge. It adds the proxy's key
// unless the headers have one. No response may reveal anything else.
func (p *proxied) ask(dialect, application, request string, headers ...string) string {
	p.t.Helper()
	method, target, _ := strings.Cut(request, " ")
	slash := strings.IndexByte(target, '/')
	host, target := cmp.Or(target[:slash], "wiki.example.com"), target[slash:]
	if !slices.ContainsFunc(headers, func(h string) bool { return strings.HasPrefix(h, "Remit-Proxy-Key:") }) {
		headers = append(slices.Clip(headers), "Remit-Proxy-Key: "+p.key)
	}
	endpoint := "/forward-auth/v1/" + dialect + "/" + application
	line, to, prefix := "GET "+endpoint, "remit", "X-Forwarded-"
	switch dialect {
	case "nginx":
		prefix = "X-Original-"
	case "caddy": // which keeps the query unless it is told otherwise
		line += "?page=2"
	case "envoy":
		line, to = method+" "+endpoint+target, host
	}
	if dialect != "envoy" {
		headers = append(slices.Clip(headers), prefix+"Method: "+method, prefix+"Host: "+host, prefix+"Uri: "+target)
	}
	response, body := p.send(line, to, headers...)
	harmless := []string{"Cache-Control", "Content-Length", "Content-Type", "Date", "Remit-Principal", "Retry-After", "Www-Authenticate", "X-Content-Type-Options"}
	for name := range response.Header {
		if !slices.Contains(harmless, name) {
			p.t.Errorf("%s %s: the response has the header %s", dialect, request, name)
		}
	}
	if body != "" && (dialect == "nginx" || body != http.StatusText(response.StatusCode)+"\n") {
		p.t.Errorf("%s %s: the response has the body %q", dialect, request, body)
	}
	if _, has := response.Header["Remit-Principal"]; has != (response.StatusCode == http.StatusOK) {
		p.t.Errorf("%s %s: status %d with the headers %v", dialect, request, response.StatusCode, response.Header)
	}
	return strings.TrimSpace(fmt.Sprint(response.StatusCode, " ", response.Header.Get("Remit-Principal"), response.Header.Get("WWW-Authenticate")))
}

func (p *proxied) expect(want, dialect, application, request string, headers ...string) {
	p.t.Helper()
	if got := p.ask(dialect, application, request, headers...); got != want {
		p.t.Errorf("%s/%s %.100s %.60q: got %q, want %q", dialect, application, request, headers, got, want)
	}
}

func (p *proxied) awaitMetric(line string) {
	p.t.Helper()
	clustertest.WaitFor(p.t, line, func() bool {
		_, text := scrape(p.test, "http://"+p.node.HTTPAddr()+"/metrics", rootKey)
		return strings.Contains(text, "\n"+line+"\n")
	})
}

const (
	noCredentials      = "401 Bearer"
	invalidCredentials = `401 Bearer error="invalid_token"`
)

func TestForwardAuthDialects(t *testing.T) {
	t.Parallel()
	p := openProxied(t)
	anna, member := p.bearer(nil), p.bearer(tokenClaims{"sub": "zoë 100% ", "groups": signintest.Groups(1)})
	expired := p.bearer(tokenClaims{"exp": time.Now().Add(-time.Hour).Unix()})
	preflight := func(method string) []string {
		return []string{"Origin: https://a.example", "Access-Control-Request-Method: " + method}
	}
	cases := []struct {
		want, application, request string
		headers                    []string
	}{
		{"200 corp/anna", "wiki", "GET /wiki/1?a=b", []string{anna}},
		{"200 corp/anna", "wiki", "HEAD /wiki/1", []string{anna}},
		{"200 corp/anna", "wiki", "PUT /wiki/1/", []string{strings.Replace(anna, "Bearer", "bearer ", 1)}},
		{"200 corp/zo%C3%AB%20100%25%20", "wiki", "GET /wiki/2", []string{member}},
		{"403", "wiki", "GET /wiki/2", []string{anna}},
		{"403", "wiki", "DELETE /wiki/1", []string{anna}},
		{"403", "wiki", "GET /other", nil},
		{"403", "wiki", "GET /wiki/*", []string{member}},
		{"403", "wiki", "GET /wiki/" + strings.Repeat("a", 3000), []string{member}},
		{"200", "wiki", "GET /static/a/b.css", []string{expired, "Remit-Principal: admin"}},
		{"200", "wiki", "POST Status.example.com:8000/", nil},

		{noCredentials, "wiki", "GET /wiki/1", nil},
		{noCredentials, "wiki", "GET /wiki/1", []string{"Authorization: Basic YTpi", "X-User: corp/anna", "Remit-Principal: corp/anna"}},
		{invalidCredentials, "wiki", "GET /wiki/1", []string{expired}},
		{invalidCredentials, "wiki", "GET /wiki/1", []string{anna[:len(anna)-9] + "AAAAAAAAA"}},
		{invalidCredentials, "wiki", "GET /wiki/1", []string{"Authorization: Bearer " + rootKey}},
		{invalidCredentials, "wiki", "GET /wiki/1", []string{anna, member}},
		{"200", "wiki", "GET /shared/1", nil},
		{"200 corp/anna", "wiki", "GET /shared/1", []string{anna}},
		{noCredentials, "wiki", "GET /shared/2", nil},
		{"403", "wiki", "GET /shared/2", []string{anna}},
		{invalidCredentials, "wiki", "GET /shared/1", []string{expired}},

		{"200", "wiki", "OPTIONS /wiki/1", preflight("PUT")},
		{"403", "wiki", "OPTIONS /wiki/1", preflight("DELETE")},
		{"403", "wiki", "OPTIONS /wiki/1", nil},
		{"403", "intranet", "OPTIONS /wiki/1", preflight("PUT")},
		{noCredentials, "wiki", "PUT /wiki/1", preflight("PUT")},

		{"200 corp/anna", "intranet", "GET /wiki/1", []string{"X-User: corp/anna", member}},
		{"200 corp/anna", "prefixed", "GET /wiki/1", []string{"X-User: anna"}},
		{"403", "intranet", "GET /wiki/1", []string{"X-User: anna"}},
		{noCredentials, "intranet", "GET /wiki/1", []string{anna}},
		{noCredentials, "prefixed", "GET /wiki/1", []string{"X-User: "}},
		{invalidCredentials, "intranet", "GET /wiki/1", []string{"X-User: group:corp/" + signintest.Groups(1)[0]}},
		{invalidCredentials, "intranet", "GET /wiki/1", []string{"X-User: corp/anna", "X-User: corp/ben"}},
		{invalidCredentials, "intranet", "GET /shared/1", []string{"X-User: corp/anna,corp/ben"}},
		{invalidCredentials, "intranet", "GET /shared/1", []string{"X-User: \xff"}},
		{"403", "intranet", "GET /wiki/1", []string{"X-User: corp/anna", "X_User: admin"}},

		// remit's own headers would fail the call, or change it, if they reached it.
		{"200 corp/anna", "wiki", "GET /wiki/1", []string{
			anna, "Remit-Consistency: wrong", "Remit-Token: wrong", "Remit-Request-Id: a", "Remit-Request-Id: b",
			"Remit-On-Behalf-Of: \xff", "Content-Encoding: wrong",
		}},
		{noCredentials, "wiki", "GET /wiki/1", []string{"Remit-Console: 1", "Origin: https://a.example", "Cookie: remit-session=" + p.idp.Token(nil)}},
		{"403", "wiki", "GET /wiki/1", []string{anna, "X-HTTP-Method-Override: DELETE"}},
		{"403", "wiki", "GET /static/a", []string{"X_Method_Override: DELETE"}},
		{"403", "wiki", "GET /static/a", []string{"Remit_Principal: admin"}},
		{"403", "wiki", "GET /static/../wiki/2", nil},
		{"403", "wiki", "GET /../../../../livez", nil},
		{"403", "wiki", "GET //static/a", nil},
		{"403", "wiki", "GET /static%2Fa", nil},
		{"403", "wiki", "GET /static/a#b", nil},

		{"500", "wiki", "GET /static/a", []string{"Remit-Proxy-Key: "}},
		{"500", "wiki", "GET /wiki/1", []string{anna, "Remit-Proxy-Key: remit_wrong"}},
		{"500", "wiki", "GET /wiki/1", []string{anna, "Remit-Proxy-Key: " + p.idp.Token(nil)}},
		{"500", "wiki", "GET /wiki/1", []string{anna, "Remit-Proxy-Key: " + p.key, "Remit-Proxy-Key: " + p.key}},
		{"500", "wiki", "GET /wiki/1", []string{"Authorization: Bearer " + p.key, "Remit-Proxy-Key: "}},
		{"500", "wiki", "GET /elsewhere", []string{anna}},
		{"500", "unknown", "GET /static/a", nil},
		{"500", "of-another", "GET /static/a", nil},
		{"500", "unknown-provider", "GET /wiki/1", []string{anna}},
	}
	forged := func(prefix string) []string {
		return []string{prefix + "Method: GET", prefix + "Host: status.example.com", prefix + "Uri: /static/a"}
	}
	for dialect, foreign := range map[string][]string{
		"nginx": forged("X-Forwarded-"), "traefik": forged("X-Original-"), "caddy": forged("X-Original-"),
		"envoy": append(forged("X-Original-"), forged("X-Forwarded-")...),
	} {
		for _, c := range cases {
			p.expect(c.want, dialect, c.application, c.request, c.headers...)
		}
		p.expect(noCredentials, dialect, "wiki", "GET /wiki/1", foreign...)
	}
	p.expect("403", "nginx", "wiki", "GET /static/a", "X-Original-URI: /static/a")
	p.expect("403", "caddy", "wiki", "GET /static/a", "X-Forwarded-Method: GET")
	p.expect("500", "apache", "wiki", "GET /static/a")
	for line, headers := range map[string][]string{
		"GET /forward-auth/v1/nginx/wiki":          forged("X-Forwarded-"),
		"GET /forward-auth/v1/nginx/wiki/wiki/1":   forged("X-Original-"),
		"GET /forward-auth/v1/envoy/wiki-2/static": nil,
	} {
		if response, _ := p.send(line, "remit", append(headers, "Remit-Proxy-Key: "+p.key)...); response.StatusCode != http.StatusInternalServerError {
			t.Errorf("%s: got status %d, want 500", line, response.StatusCode)
		}
	}
	if strings.Contains(p.log.String(), p.key) || strings.Contains(p.log.String(), anna[len(anna)-50:len(anna)-10]) {
		t.Errorf("the log contains a secret:\n%s", p.log)
	}
}

// A key in the perms.io format reads _ in a grant as the wildcard. As the proxy's key, it must not change any decision.
func TestForwardAuthWithPermsKey(t *testing.T) {
	t.Parallel()
	p := openProxied(t)
	created, err := organisationv1.NewOrganisationServiceClient(p.local).CreateAPIKey(p.as(rootKey),
		&organisationv1.CreateAPIKeyRequest{ProjectName: project, Name: "perms", Format: "perms"})
	p.must(nil, err)
	p.key = created.ApiKey.Key
	p.grant("corp/anna", "/wiki/_")
	p.expect("200 corp/anna", "caddy", "intranet", "GET /wiki/1", "X-User: corp/anna")
	p.expect("403", "caddy", "intranet", "GET /wiki/2", "X-User: corp/anna")
	p.expect("403", "caddy", "intranet", "GET /wiki/_", "X-User: corp/anna")
}

func TestForwardAuthUsers(t *testing.T) {
	t.Parallel()
	p := openProxied(t)
	identity := identityv1.NewIdentityServiceClient(p.local)
	configure := func(key string, provider *identityv1.Provider) {
		p.must(identity.ConfigureProvider(p.as(key), &identityv1.ConfigureProviderRequest{Provider: provider, SamePeople: true}))
	}

	// Another organisation has a provider of the same name, and this one a provider that the application does not use.
	other, err := organisationv1.NewOrganisationServiceClient(p.local).CreateOrganisation(p.as(rootKey), &organisationv1.CreateOrganisationRequest{Name: "other"})
	p.must(nil, err)
	down := signintest.New(t)
	down.SetDown(true)
	configure(other.ApiKey.Key, &identityv1.Provider{Name: "corp", Issuer: p.idp.URL, Audiences: []string{"other"}})
	configure(other.ApiKey.Key, &identityv1.Provider{Name: "down", Issuer: down.URL, Audiences: []string{"other"}})
	configure(rootKey, &identityv1.Provider{Name: "partners", Issuer: p.idp.URL, Audiences: []string{"partners"}})
	for range 2 { // the second time, the node knows the token
		p.expect(invalidCredentials, "nginx", "wiki", "GET /shared/1", p.bearer(tokenClaims{"aud": "other", "iat": nil, "exp": 1e10}))
		p.expect(invalidCredentials, "nginx", "wiki", "GET /shared/1", p.bearer(tokenClaims{"aud": "partners", "iat": nil, "exp": 1e10}))
	}
	p.expect(invalidCredentials, "nginx", "wiki", "GET /shared/1", "Authorization: Bearer "+down.Token(tokenClaims{"aud": "other"}))

	// Changed settings apply to a token that the node knows.
	anna := p.bearer(tokenClaims{"sub": "ANNA", "login": "anna"})
	p.expect("403", "nginx", "wiki", "GET /wiki/1", anna)
	configure(rootKey, &identityv1.Provider{Name: "corp", Issuer: p.idp.URL, Audiences: []string{signintest.Audience}, SubjectClaim: "login"})
	p.expect("200 corp/anna", "nginx", "wiki", "GET /wiki/1", anna)

	// With provisioning, the directory decides who exists and how a name is spelled.
	scimID, scim := p.createKey("remit", "")
	configure(rootKey, &identityv1.Provider{Name: "corp", Issuer: p.idp.URL, Audiences: []string{signintest.Audience}, ScimKeyId: scimID})
	p.expect(invalidCredentials, "nginx", "wiki", "GET /shared/1", anna)
	pushed, err := identity.PushEntry(p.as(scim), &identityv1.PushEntryRequest{Kind: identityv1.EntryKind_USER, Entry: &identityv1.Entry{Name: "anna"}})
	p.must(nil, err)
	p.expect("200 corp/anna", "nginx", "wiki", "GET /wiki/1", anna)
	p.must(identity.PushEntry(p.as(scim), &identityv1.PushEntryRequest{
		Kind: identityv1.EntryKind_USER, Id: pushed.Id, Entry: &identityv1.Entry{Name: "anna", Deactivated: true},
	}))
	p.expect(invalidCredentials, "nginx", "wiki", "GET /wiki/1", anna)
	p.expect("403", "nginx", "prefixed", "GET /wiki/1", "X-User: anna")

	// An unreachable provider is not the user's fault.
	configure(rootKey, &identityv1.Provider{Name: "corp", Issuer: down.URL, Audiences: []string{signintest.Audience}, ScimKeyId: scimID})
	p.expect("503", "nginx", "wiki", "GET /shared/1", "Authorization: Bearer "+down.Token(nil))
}

func TestForwardAuthForOperators(t *testing.T) {
	t.Parallel()
	p := openProxied(t)
	p.expect("200 corp/anna", "caddy", "intranet", "GET /wiki/1?secret=1", "X-User: corp/anna")
	p.expect("403", "caddy", "wiki", "PUT /wiki/2", p.bearer(nil))
	p.expect(noCredentials, "caddy", "wiki", "GET /wiki/2")
	p.expect(noCredentials, "caddy", "wiki", "GET /shared/2")
	p.expect("403", "caddy", "wiki", "GET /other")
	p.expect("200", "caddy", "wiki", "GET /static/a")
	p.expect("500", "caddy", "wiki", "GET /wiki/1", "Remit-Proxy-Key: remit_wrong")
	for _, result := range []string{"allowed", "denied", "no_route", "public", "invalid_proxy_key"} {
		p.awaitMetric(`remit_forward_auth_requests_total{result="` + result + `"} 1`)
	}
	p.awaitMetric(`remit_calls_total{method="PermissionsService/Check",reason="OK"} 3`)
	if p.log.Count("forward auth request failed") != 1 || p.log.Count("result=invalid_proxy_key") != 1 {
		t.Errorf("want one warning, about the proxy's key:\n%s", p.log)
	}

	_, viewer := p.createKey(project, "viewer")
	for _, c := range []struct {
		key, query string
		status     int
		want       []string
	}{
		{viewer, "wiki?method=PUT&path=/wiki/2&principal=corp/anna", 200,
			[]string{`"result": "denied"`, `"route": "GET,PUT /wiki/{page}"`, `"line": 8`, `"permission": "read"`, `"resource": "/wiki/2"`, `"denial": {`}},
		{viewer, "wiki?path=/wiki/2&principal=corp/anna&group=group:corp/" + signintest.Groups(1)[0], 200, []string{`"result": "allowed"`}},
		{viewer, "wiki?path=/shared/1", 200, []string{`"result": "allowed"`}},
		{viewer, "wiki?path=/wiki/1", 200, []string{`"result": "no_credentials"`}},
		{viewer, "wiki?path=/x&host=status.example.com", 200, []string{`"result": "public"`}},
		{viewer, "wiki?path=/x", 200, []string{`"result": "no_route"`}},
		{viewer, "wiki?path=/wiki//1", 200, []string{`"result": "ambiguous_request"`, "empty segment"}},
		{viewer, "wiki?url=/wiki/1", 400, []string{"expected a percent-encoded path"}},
		{viewer, "of-another?path=/", 404, []string{`no application "of-another"`}},
		{p.key, "wiki?path=/wiki/2&principal=corp/anna", 403, nil},
		{p.idp.Token(nil), "wiki?path=/wiki/2&principal=corp/anna", 401, []string{"requires an API key"}},
		{"remit_wrong", "wiki?path=/static/a", 401, nil},
	} {
		if !strings.Contains(c.query, "host=") {
			c.query += "&host=wiki"
		}
		response, body := p.send("GET /forward-auth/v1/explain/"+c.query, "remit", "Authorization: Bearer "+c.key)
		if response.StatusCode != c.status || slices.ContainsFunc(c.want, func(want string) bool { return !strings.Contains(body, want) }) {
			t.Errorf("explain %s: got %d %s, want %d and %q", c.query, response.StatusCode, body, c.status, c.want)
		}
	}

	closeNode(t, p.node)
	text, err := os.ReadFile(p.decisions)
	p.must(nil, err)
	var got []string
	for line := range strings.Lines(string(text)) {
		var d auditlog.Decision
		p.must(nil, json.Unmarshal([]byte(line), &d))
		if d.KeyID != p.keyID || d.Request == nil {
			t.Fatalf("the decision lacks the proxy's key or the request: %s", line)
		}
		got = append(got, fmt.Sprintln(d.Decision, d.Principal, d.Everyone, d.Permissions, d.Resources, d.Consistency, *d.Request))
	}
	want := `allowed corp/anna false [read] [/wiki/1] fully_consistent {intranet GET wiki.example.com /wiki/1 GET,PUT /wiki/{page} false  }
denied corp/anna false [read] [/wiki/2] minimize_latency {wiki PUT wiki.example.com /wiki/2 GET,PUT /wiki/{page} true  }
denied  false [read] [/wiki/2] minimize_latency {wiki GET wiki.example.com /wiki/2 GET,PUT /wiki/{page} false no_credentials the request has no bearer token}
denied  true [read] [/shared/2] minimize_latency {wiki GET wiki.example.com /shared/2 GET /shared/{page} false  }
denied  false [] [] minimize_latency {wiki GET wiki.example.com /other  false no_route no route matches}
`
	if strings.Join(got, "") != want {
		t.Errorf("the decision log has:\n%swant:\n%s", strings.Join(got, ""), want)
	}
}

func TestForwardAuthRateLimit(t *testing.T) {
	t.Parallel()
	p := openProxied(t)
	p.must(organisationv1.NewOrganisationServiceClient(p.local).UpdateRateLimits(p.as(rootKey),
		&organisationv1.UpdateRateLimitsRequest{KeyId: p.keyID, Limits: &organisationv1.RateLimits{Checks: 1}}))
	p.expect("200", "envoy", "wiki", "GET /shared/1")
	clustertest.WaitFor(t, "a request is limited", func() bool {
		response, _ := p.send("GET /forward-auth/v1/envoy/wiki/shared/1", "wiki", "Remit-Proxy-Key: "+p.key)
		return response.StatusCode == http.StatusTooManyRequests && response.Header.Get("Retry-After") != ""
	})
}

// Without the proxy's key, a connection keeps the limits of an unauthenticated one, even with a user's token, and cannot flood the log.
func TestForwardAuthWithoutKey(t *testing.T) {
	t.Parallel()
	p := openProxied(t)
	conn, err := net.Dial("tcp", p.node.HTTPAddr())
	p.must(nil, err)
	defer func() { _ = conn.Close() }()
	responses, began := bufio.NewReader(conn), time.Now()
	for i := range 100 {
		request := "GET /forward-auth/v1/envoy/wiki/wiki/1 HTTP/1.1\r\nHost: wiki\r\n"
		if i == 0 {
			request += p.bearer(nil) + "\r\n"
		}
		p.must(io.WriteString(conn, request+"\r\n"))
		response, err := http.ReadResponse(responses, nil)
		p.must(nil, err)
		p.must(io.Copy(io.Discard, response.Body))
	}
	if authenticated, _ := p.node.servers.clients["http"].Count(); authenticated != 0 {
		t.Error("the connection counts as authenticated")
	}
	if warnings, most := p.log.Count("result=invalid_proxy_key"), 61+int(time.Since(began).Seconds()); warnings < 60 || warnings > most {
		t.Errorf("got %d warnings, want 60 to %d", warnings, most)
	}
}

func TestForwardAuthReload(t *testing.T) {
	t.Parallel()
	p := openProxied(t)
	p.writeRoutes(strings.Replace(proxyRoutes, "public", "pubilc", 1))
	p.awaitMetric("remit_forward_auth_routes_stale 1")
	p.expect("200", "nginx", "wiki", "GET /static/a")

	cfg := testConfig(t, t.TempDir())
	cfg.ForwardAuthRoutes = p.routes
	if _, err := Open(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), p.routes+`: line 7: unknown key "pubilc"`) {
		t.Errorf("starting with an invalid file: got %v", err)
	}

	p.writeRoutes(strings.Replace(proxyRoutes, "/static/", "/assets/", 1))
	clustertest.WaitFor(t, "the new routes apply", func() bool { return p.ask("nginx", "wiki", "GET /assets/a") == "200" })
	p.expect("403", "nginx", "wiki", "GET /static/a")
}

// To a proxy, status 200 means that the request is allowed.
func TestForwardAuthFailsClosed(t *testing.T) {
	t.Parallel()
	p := &proxied{workplace: openWorkplace(t, testConfig(t, t.TempDir()), nil), key: rootKey}
	p.expect("500", "nginx", "wiki", "GET /static/a") // the node has no route table

	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	starting, response := &lateHandler{open: make(chan struct{})}, httptest.NewRecorder()
	starting.ServeHTTP(response, httptest.NewRequestWithContext(cancelled, http.MethodGet, "/forward-auth/v1/nginx/wiki", nil))
	if response.Code != http.StatusServiceUnavailable {
		t.Errorf("a starting node responds to a half-closed connection with %d", response.Code)
	}
}
