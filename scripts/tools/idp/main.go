// Idp is an identity provider for tests: the example server of github.com/zitadel/oidc, with users and groups that a test can change.
//
//	make bin/idp
//	bin/idp -redirect 'http://127.0.0.1:*/console/session/callback' -lifetime 5s
//
// It listens on a free port of 127.0.0.1, and prints its issuer as the only line of its output. It keeps nothing, and runs until it is ended.
//
// # Clients
//
// The client "console" is confidential, with the secret "console-secret" and the redirect URIs of -redirect. The client "cli" is public:
// it needs PKCE, redirects to any port and path of 127.0.0.1 and localhost, and has the device flow, with 5 s between polls. With the scope
// offline_access both get refresh tokens, each of which works once.
//
// # Users
//
// The users are anna (in the groups admins and security), ben (in security) and carla (in none). The password of each is "password".
// The name is also the claim sub. ID tokens have the claim groups, and with the scopes email and profile anna@example.com and a name.
//
// # Signing in without a browser
//
// Follow the URL of the authorization to /login/username?authRequestID=ID, post the form id, username and password to /login/username, and
// follow the redirects. For a device, post user_code, username and password to /device/login, and get /device/confirm?action=allowed (or
// denied) with the cookie of that answer.
//
// # Changing users
//
// This adds a user, or replaces all of one. A disabled user can neither sign in nor refresh a token.
//
//	curl -X PUT ISSUER/control/users/anna -d '{"groups": ["security"], "disabled": false}'
//
// This returns how many refresh tokens a user was issued, and how many of them still work, as in {"issued": 3, "valid": 1}.
//
//	curl ISSUER/control/users/anna/refresh-tokens
package main

import (
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/zitadel/oidc/v3/example/server/exampleop"
)

func main() {
	var redirects []string
	flag.Func("redirect", "a redirect `URI` of the client console, in which * stands for anything but a slash (repeatable)", func(uri string) error {
		redirects = append(redirects, uri)
		return nil
	})
	lifetime := flag.Duration("lifetime", time.Hour, "how long ID tokens are good")
	flag.Parse()

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	issuer := "http://" + listener.Addr().String()
	users := newUsers()
	warnings := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))

	store := newStore(users, redirects, *lifetime)

	mux := http.NewServeMux()
	mux.Handle("/", exampleop.SetupServer(issuer, store, warnings, false))
	mux.HandleFunc("PUT /control/users/{name}", users.put)
	mux.HandleFunc("GET /control/users/{name}/refresh-tokens", store.countRefreshTokens)
	fmt.Println(issuer)
	fmt.Fprintln(os.Stderr, http.Serve(listener, mux))
	os.Exit(1)
}
