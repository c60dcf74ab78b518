package node

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/google/uuid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/cluster/wire"
	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/signin"
	"github.com/remit-io/remit/server/signin/signintest"
)

type tokenClaims = map[string]any

// A workplace is a node whose organisation has the provider corp. Its first group may read /wiki.
type workplace struct {
	t     testing.TB
	node  *Node
	idp   *signintest.Issuer
	tls   *tls.Config // nil without
	local *server.Local
}

func openWorkplace(t testing.TB, cfg Config, secure *tls.Config) *workplace {
	t.Helper()
	cfg.RootKey, cfg.PrivateIssuers, cfg.NoRateLimits = rootKey, signintest.Loopback, true
	n, err := Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return newWorkplace(t, n, secure)
}

func newWorkplace(t testing.TB, n *Node, secure *tls.Config) *workplace {
	t.Helper()
	w := &workplace{t: t, idp: signintest.New(t), tls: secure}
	w.moveTo(n)
	w.must(identityv1.NewIdentityServiceClient(w.local).ConfigureProvider(w.as(rootKey), &identityv1.ConfigureProviderRequest{
		Provider: &identityv1.Provider{Name: "corp", Issuer: w.idp.URL, Audiences: []string{signintest.Audience}, GroupsClaim: "groups"},
	}))
	permissions := permissionsv1.NewPermissionsServiceClient(w.local)
	w.must(permissions.CreatePermission(w.as(rootKey), &permissionsv1.CreatePermissionRequest{ProjectName: project, Name: "read"}))
	w.must(permissions.GrantUserPermissionsAndRolesOnResource(w.as(rootKey), &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
		ProjectName: project, UserId: "group:corp/" + signintest.Groups(1)[0], ResourceUri: "/wiki", Permissions: []string{"read"},
	}))
	return w
}

// moveTo makes all further calls go to a node.
func (w *workplace) moveTo(n *Node) {
	api := n.server.Load()
	w.node = n
	w.local = server.NewLocal(api.LocalInterceptor)
	api.Register(w.local)
}

func (w *workplace) must(_ any, err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *workplace) as(secret string) context.Context {
	return metadata.AppendToOutgoingContext(w.t.Context(), "authorization", "Bearer "+secret)
}

func (w *workplace) dial(n *Node) *grpc.ClientConn {
	w.t.Helper()
	security := insecure.NewCredentials()
	if w.tls != nil {
		security = credentials.NewTLS(w.tls)
	}
	conn, err := grpc.NewClient(n.GRPCAddr(), grpc.WithTransportCredentials(security))
	w.must(nil, err)
	w.t.Cleanup(func() { conn.Close() })
	return conn
}

func mayReadWiki() *permissionsv1.CheckPermissionRequest {
	return &permissionsv1.CheckPermissionRequest{ProjectName: project, ResourceUris: []string{"/wiki"}, Permissions: []string{"read"}}
}

// overGRPC asks on a new connection whether the person may read /wiki. It returns all that the caller hears, or "yes".
func (w *workplace) overGRPC(token string) string {
	answer, err := permissionsv1.NewPermissionsServiceClient(w.dial(w.node)).Check(w.as(token), mayReadWiki())
	if answer.GetPassed() {
		return "yes"
	}
	return fmt.Sprint(err, status.Convert(err).Details())
}

// overREST is like overGRPC.
func (w *workplace) overREST(token string) string {
	w.t.Helper()
	scheme := "http://"
	if w.tls != nil {
		scheme = "https://"
	}
	request, err := http.NewRequestWithContext(w.t.Context(), http.MethodPost, scheme+w.node.HTTPAddr()+"/permissions-service/v1/permissions/check",
		strings.NewReader(`{"project_name":"production","resource_uris":["/wiki"],"permissions":["read"]}`))
	w.must(nil, err)
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := (&http.Transport{TLSClientConfig: w.tls, DisableKeepAlives: true}).RoundTrip(request)
	w.must(nil, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	w.must(nil, err)
	if strings.Contains(string(body), `"passed":true`) {
		return "yes"
	}
	return fmt.Sprint(response.StatusCode, " ", response.Header.Get("WWW-Authenticate"), " ", string(body))
}

// Each refusal says its cause to the operator, and all sound the same to the caller.
func TestBadTokens_Long(t *testing.T) {
	testsize.Slow(t)
	cfg, log := testConfig(t, t.TempDir()), &clustertest.Log{}
	cfg.Logger = log.Logger()
	w := openWorkplace(t, cfg, nil)
	other, now := signintest.New(t), time.Now()
	sameID := other.Key()
	sameID.KeyID = w.idp.Key().KeyID
	secret := jose.JSONWebKey{Key: []byte(strings.Repeat("x", 32)), KeyID: sameID.KeyID, Algorithm: "HS256"}
	good := w.idp.Token(tokenClaims{"groups": signintest.Groups(1)})
	huge := w.idp.Token(tokenClaims{"groups": signintest.Groups(290)})
	if len(huge) <= signin.MaxTokenBytes {
		t.Fatalf("the huge token has only %d bytes", len(huge))
	}
	if got := w.overGRPC(good) + w.overREST(good); got != "yesyes" {
		t.Fatal(got)
	}

	heard := map[string]bool{}
	for name, tt := range map[string]struct{ token, cause string }{
		"other issuer":    {other.Token(nil), `no provider is configured for issuer "` + other.URL},
		"other audience":  {w.idp.Token(tokenClaims{"aud": "shop"}), `and audience "shop"`},
		"unknown key":     {signintest.Sign(t, other.Key(), nil, w.idp.Claims(nil)), "the issuer has no signing key"},
		"other key":       {signintest.Sign(t, sameID, nil, w.idp.Claims(nil)), "signature does not match the issuer's key"},
		"none":            {base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + strings.Split(good, ".")[1] + ".", `signing algorithm "none"`},
		"wrong algorithm": {signintest.Sign(t, secret, nil, w.idp.Claims(nil)), `signing algorithm "HS256"`},
		"expired":         {w.idp.Token(tokenClaims{"exp": now.Add(-time.Hour).Unix()}), "the token expired at"},
		"future":          {w.idp.Token(tokenClaims{"nbf": now.Add(time.Hour).Unix()}), "is not valid yet"},
		"huge":            {huge, fmt.Sprintf("the token is %d bytes", len(huge))},
		"foreign session": {signin.New(signin.Config{}).Session(&fsm.Person{Principal: "corp/anna"}), "different gossip key"},
	} {
		t.Run(name, func(t *testing.T) {
			overGRPC, overREST := w.overGRPC(tt.token), w.overREST(tt.token)
			if !strings.Contains(overGRPC, "Unauthenticated") || !strings.HasPrefix(overREST, "401") || strings.Count(overGRPC+overREST, "TOKEN_INVALID") != 2 {
				t.Errorf("the caller hears %s and %s", overGRPC, overREST)
			}
			heard[overGRPC], heard[overREST] = true, true
			if strings.Contains(log.String(), tt.token[len(tt.token)-30:]) {
				t.Errorf("the log has the token: %s", log)
			}
			log.Take(t, name, tt.cause)
		})
	}
	if len(heard) != 2 {
		t.Errorf("callers can tell refusals apart:\n%s", strings.Join(slices.Sorted(maps.Keys(heard)), "\n"))
	}
	if other.Fetches() > 0 {
		t.Error("a token has made the node call an issuer that no provider has")
	}

	t.Run("missing groups", func(t *testing.T) {
		token := w.idp.Token(tokenClaims{"_claim_names": tokenClaims{"groups": "src1"}})
		if got := w.overGRPC(token) + w.overREST(token); strings.Count(got, "GROUPS_UNKNOWN") != 2 {
			t.Errorf("the caller hears %s", got)
		}
	})
}

func TestIssuerThatCannotBeReached_Long(t *testing.T) {
	testsize.Slow(t)
	cfg, log := testConfig(t, t.TempDir()), &clustertest.Log{}
	cfg.Logger, cfg.RootKey = log.Logger(), rootKey
	w := openWorkplace(t, cfg, nil)
	if err := w.node.Close(); err != nil {
		t.Fatal(err)
	}
	w.moveTo(openNode(t, cfg)) // the operator no longer allows loopback
	got := w.overREST(w.idp.Token(nil))
	isNamed := strings.Contains(got, "PROVIDER_UNREACHABLE") && strings.Contains(got, "--private-issuers")
	if !strings.HasPrefix(got, "503") || !isNamed || strings.Contains(got, w.idp.URL) || w.idp.Fetches() > 0 {
		t.Errorf("after %d fetches, the caller hears %s", w.idp.Fetches(), got)
	}
	log.Take(t, "the cause", "--private-issuers")

	configure := func(name string) error {
		provider := &identityv1.Provider{Name: name, Issuer: w.idp.URL, Audiences: []string{name}}
		_, err := identityv1.NewIdentityServiceClient(w.local).ConfigureProvider(w.as(rootKey), &identityv1.ConfigureProviderRequest{Provider: provider})
		return err
	}
	if err := configure("other"); !strings.Contains(fmt.Sprint(err), "--private-issuers") {
		t.Errorf("adding a provider at that address: %v", err)
	}
	if err := configure("corp"); err != nil {
		t.Errorf("changing the stored provider: %v", err)
	}
}

// New connections are read slowly, but not their first call. At a stranger's pace, this one would take 375 ms or more.
func TestLargeTokenOnNewConnection_Long(t *testing.T) {
	testsize.Slow(t)
	secure, authority := testConfig(t, t.TempDir()), clustertest.NewAuthority(t)
	secure.TLS = &wire.TLS{Logger: secure.Logger}
	secure.TLS.CertFile, secure.TLS.KeyFile, secure.TLS.CAFile = authority.Node(t, uuid.New())
	for name, w := range map[string]*workplace{
		"plain": openWorkplace(t, testConfig(t, t.TempDir()), nil), "TLS": openWorkplace(t, secure, &tls.Config{RootCAs: authority.Pool()}),
	} {
		token := w.idp.Token(tokenClaims{"groups": signintest.Groups(280)})
		for protocol, ask := range map[string]func(string) string{"REST": w.overREST, "gRPC": w.overGRPC} {
			const most = 200 * time.Millisecond
			best := time.Hour
			for deadline := time.Now().Add(clustertest.Patience); best > most && time.Now().Before(deadline); { // a busy machine needs many tries
				start := time.Now()
				if got := ask(token); got != "yes" {
					t.Fatalf("%s, %s: %s", name, protocol, got)
				}
				best = min(best, time.Since(start))
			}
			if t.Logf("%s, %s: %d bytes in %s", name, protocol, len(token), best); best > most {
				t.Errorf("%s, %s: the first call takes %s", name, protocol, best)
			}
		}
	}
}

// An application that has just started sends the new tokens of many people on one new connection.
func TestManyNewTokensAtOnce_Long(t *testing.T) {
	testsize.Slow(t)
	w := openWorkplace(t, testConfig(t, t.TempDir()), nil)
	var tokens []string
	for i := range 64 {
		tokens = append(tokens, w.idp.Token(tokenClaims{"sub": fmt.Sprint(i), "groups": signintest.Groups(200)}))
	}
	client := permissionsv1.NewPermissionsServiceClient(w.dial(w.node))
	var calls sync.WaitGroup
	for _, token := range tokens {
		calls.Go(func() {
			if answer, err := client.Check(w.as(token), mayReadWiki()); !answer.GetPassed() {
				t.Error(answer, err)
			}
		})
	}
	calls.Wait()
	if w.idp.Fetches() != 1 {
		t.Errorf("the keys were fetched %d times", w.idp.Fetches())
	}
}

// The follower verifies the token. The leader could not: it may not call the issuer.
func TestPersonWritesThroughFollower_Long(t *testing.T) {
	testsize.Slow(t)
	leader, follower := newMember(t, "a", 1, nil), newMember(t, "b", 0, nil)
	follower.cfg.Replica, follower.cfg.PrivateIssuers = true, signintest.Loopback
	leader.cfg.GossipKey = make([]byte, 32)
	follower.cfg.GossipKey = leader.cfg.GossipKey
	leader.cfg.PrivateIssuers = signintest.Loopback // only to save the provider
	leader.open(0)
	leader.ready()
	w := newWorkplace(t, leader.Node, nil)
	leader.close()
	leader.cfg.PrivateIssuers = nil
	leader.open(0)
	leader.ready()
	follower.open(0)
	if err := follower.join(leader.cluster.GossipAddr()); err != nil {
		t.Fatal(err)
	}
	follower.ready()
	w.moveTo(follower.Node)
	provider, _ := leader.store.State().ProviderOf(w.idp.URL, signintest.Audience)
	w.must(permissionsv1.NewPermissionsServiceClient(w.local).GrantUserPermissionsAndRolesOnResource(w.as(rootKey),
		&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			ProjectName: fsm.BuiltInProject, UserId: "group:corp/security", ResourceUri: "/organisation/" + provider.Organisation.String(), Roles: []string{"owner"},
		}))
	create := func(at *member, token, name string) (any, error) {
		return permissionsv1.NewPermissionsServiceClient(w.dial(at.Node)).CreatePermission(w.as(token),
			&permissionsv1.CreatePermissionRequest{ProjectName: project, Name: name})
	}
	token := w.idp.Token(tokenClaims{"groups": append(signintest.Groups(200), "security"), "email": "anna@example.com"})
	w.must(create(follower, token, "write"))
	history, err := historyv1.NewHistoryServiceClient(w.dial(leader.Node)).ListEvents(w.as(rootKey), &historyv1.ListEventsRequest{ProjectName: project, Permission: "write"})
	w.must(nil, err)
	if events := history.Events; len(events) != 1 || events[0].Person != "corp/anna" || events[0].KeyName != "anna@example.com" {
		t.Errorf("the history has %v", events)
	}
	if _, err := create(follower, w.idp.Token(tokenClaims{"groups": []string{"sales"}}), "sell"); status.Code(err) != codes.PermissionDenied {
		t.Errorf("without the group: %v", err)
	}
	if _, err := create(leader, token, "share"); status.Code(err) != codes.Unavailable {
		t.Errorf("the token at the leader: %v", err)
	}
	person, _ := follower.people.Known(token)
	w.must(create(leader, follower.people.Session(person), "share")) // both have the same gossip key
}

func TestSessionKey(t *testing.T) {
	keyOf := func(gossipKey, folder string) [32]byte {
		t.Helper()
		key, err := sessionKey([]byte(gossipKey), folder)
		if err != nil || key == [32]byte{} {
			t.Fatalf("got %x and %v", key, err)
		}
		return key
	}
	a, b, gossip := t.TempDir(), t.TempDir(), strings.Repeat("g", 32)
	if key := keyOf(gossip, a); key != keyOf(gossip, b) || key == keyOf(strings.ToUpper(gossip), a) || string(key[:]) == gossip {
		t.Error("the key is not derived from the gossip key alone")
	}
	if key := keyOf("", a); key != keyOf("", a) || key == keyOf("", b) {
		t.Error("without a gossip key, the key is not the folder's own")
	}
	file := filepath.Join(a, sessionKeyFile)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is %v: %v", info, err)
	}
	for _, afterCrash := range [][]byte{nil, make([]byte, 32)} {
		if err := os.WriteFile(file, afterCrash, 0o600); err != nil {
			t.Fatal(err)
		}
		if key := keyOf("", a); key != keyOf("", a) {
			t.Error("a broken file is not replaced")
		}
	}
}

// BenchmarkCheckWithToken compares, in turns, a check with a key that names a person and groups with one that has the person's token.
// It reports the medians of the key's time, and of what a known and a new token take more.
func BenchmarkCheckWithToken(b *testing.B) {
	const turn = 20
	w := openWorkplace(b, testConfig(b, b.TempDir()), nil)
	for _, way := range []struct {
		name string
		conn grpc.ClientConnInterface
	}{{"in-process", w.local}, {"grpc", w.dial(w.node)}} {
		client := permissionsv1.NewPermissionsServiceClient(way.conn)
		for _, count := range []int{1, 200} {
			b.Run(fmt.Sprintf("%s/groups=%d", way.name, count), func(b *testing.B) {
				named, groups := mayReadWiki(), signintest.Groups(count)
				named.PrincipalId = "corp/anna"
				for _, group := range groups {
					named.Groups = append(named.Groups, "group:corp/"+group)
				}
				took := func(request *permissionsv1.CheckPermissionRequest, callers []context.Context) (micros []float64) {
					for _, ctx := range callers {
						start := time.Now()
						if answer, err := client.Check(ctx, request); !answer.GetPassed() {
							b.Fatal(answer, err)
						}
						micros = append(micros, time.Since(start).Seconds()*1e6)
					}
					return micros
				}
				var key, known, fresh, carried []float64
				for b.Loop() {
					var tokens, padded []context.Context
					for range turn {
						token := w.idp.Token(tokenClaims{"groups": groups, "jti": uuid.NewString()})
						// With the key, and the token in a header that nobody reads: what it costs to carry it.
						tokens, padded = append(tokens, w.as(token)), append(padded, metadata.AppendToOutgoingContext(w.as(rootKey), "padding", token))
					}
					fresh = append(fresh, took(mayReadWiki(), tokens)...)
					key = append(key, took(named, slices.Repeat([]context.Context{w.as(rootKey)}, turn))...)
					known = append(known, took(mayReadWiki(), tokens)...)
					carried = append(carried, took(named, padded)...)
				}
				median := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(median(key), "µs-key")
				b.ReportMetric(median(known)-median(key), "µs-more-known")
				b.ReportMetric(median(carried)-median(key), "µs-more-carried")
				b.ReportMetric(median(fresh)-median(key), "µs-more-new")
			})
		}
	}
}
