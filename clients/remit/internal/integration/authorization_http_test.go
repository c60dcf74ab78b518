package integration

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remithttp"
	"github.com/remit-io/remit/clients/remit/remittest"
)

// pagesClient lets Anna read the first workspace, and everyone its page 2.
func pagesClient(t *testing.T) *remit.Client {
	read := []string{"read"}
	return remittest.New(t,
		remit.Grant{Principal: "anna", Resource: "/ws/1", Permissions: read},
		remit.Grant{Everyone: true, Resource: "/ws/1/page/2", Permissions: read},
	)
}

func requirePage(_ http.ResponseWriter, r *http.Request, a *remit.Authorizer) error {
	if err := a.Require(r.Context(), "read", "/ws/1/page/"+r.PathValue("id")); err != nil {
		return fmt.Errorf("showing a page: %w", err)
	}
	return nil
}

func serve(handler http.Handler, user, path string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, path, nil)
	r.Header.Set("User", user)
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, r)
	return w
}

func TestHTTPAuthorizationStatuses(t *testing.T) {
	client := pagesClient(t)
	z := &remithttp.Authorization{Client: client, Database: remit.NoMapping(), Subject: signedIn}
	const page = "/ws/1/page/{id}"
	empty := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	failing := func(err error) http.Handler {
		return z.Handle(func(http.ResponseWriter, *http.Request, *remit.Authorizer) error { return err })
	}
	mux := http.NewServeMux()
	mux.Handle("/guard/{id}", z.Require("read", page)(empty))
	mux.Handle("/guard/hidden/{id}", z.Require("read", page, remithttp.HideDenials())(empty))
	mux.Handle("/guard/public/{id}", z.Require("read", page, remithttp.AllowAnonymous())(empty))
	mux.Handle("/handler/{id}", z.Handle(requirePage))
	mux.Handle("/handler/hidden/{id}", z.Handle(requirePage, remithttp.HideDenials()))
	mux.Handle("/handler/public/{id}", z.Handle(requirePage, remithttp.AllowAnonymous()))
	mux.Handle("/nested/{id}", z.Require("read", "/ws/1/page/2", remithttp.AllowAnonymous())(z.Require("read", page)(empty)))
	mux.Handle("/missing", failing(remithttp.StatusError(http.StatusNotFound)))
	mux.Handle("/foreign", failing(errors.Join(remit.ErrAccessDenied, &remit.Error{Reason: remit.NoAnswer})))

	type exchange struct {
		user, path string
		want       int
	}
	all := []exchange{{"", "/nested/2", 401}, {"anna", "/guard/a%2Fb", 400}, {"anna", "/missing", 404}, {"anna", "/foreign", 500}}
	for _, kind := range []string{"/guard", "/handler"} {
		all = append(all,
			exchange{"anna", kind + "/1", 200},
			exchange{"ben", kind + "/1", 403},
			exchange{"ben", kind + "/hidden/1", 404},
			exchange{"", kind + "/2", 401},
			exchange{"", kind + "/public/2", 200},
			exchange{"", kind + "/public/1", 401},
			exchange{"ben", kind + "/public/1", 403},
			exchange{"broken", kind + "/public/2", 503},
		)
	}
	for _, e := range all {
		if got := serve(mux, e.user, e.path).Code; got != e.want {
			t.Errorf("%s as %q: got %d, want %d", e.path, e.user, got, e.want)
		}
	}

	z.Refuse = func(w http.ResponseWriter, r *http.Request, status int) {
		http.Redirect(w, r, fmt.Sprint("/errors/", status), http.StatusSeeOther)
	}
	if err := client.Close(); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/guard/1", "/handler/1"} {
		if got := serve(mux, "anna", path).Header().Get("Location"); got != "/errors/503" {
			t.Errorf("%s in an outage: redirected to %q", path, got)
		}
	}
}

func TestGuardAndHandlerShareAnAuthorizerForOneRequest(t *testing.T) {
	client := pagesClient(t)
	z := &remithttp.Authorization{Client: client, Database: remit.NoMapping(), Subject: signedIn, Tenant: "/ws/{ws}"}
	leave := func(w http.ResponseWriter, r *http.Request, a *remit.Authorizer) error {
		if remithttp.Authorizer(r.Context()) != a {
			t.Error("the context has another authorizer")
		}
		if _, err := client.RemovePrincipal(r.Context(), "anna"); err != nil {
			return err
		}
		return requirePage(w, r, a) // which the guard has decided
	}
	mux := http.NewServeMux()
	mux.Handle("/ws/{ws}/page/{id}", z.Require("read", "/ws/{ws}/page/{id}")(z.Handle(leave)))
	for _, want := range []int{200, 403} {
		if got := serve(mux, "anna", "/ws/1/page/1").Code; got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
	if allowed, err := z.Job(remit.Principal("anna"), "/ws/1").Check(t.Context(), "read", "/ws/1/page/1"); allowed || err != nil {
		t.Errorf("a job: got %t, %v", allowed, err)
	}
}

func TestRequestFollowsItsCurrentUser(t *testing.T) {
	type actsAsKey struct{}
	z := &remithttp.Authorization{Client: pagesClient(t), Database: remit.NoMapping()}
	z.Subject = func(r *http.Request) (remit.Subject, error) {
		if user, ok := r.Context().Value(actsAsKey{}).(string); ok {
			return remit.Subject{Principal: user}, nil
		}
		return signedIn(r)
	}
	guard := z.Require("read", "/ws/1/page/{id}")
	impersonate := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), actsAsKey{}, r.FormValue("as"))))
		})
	}
	plain := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a := remithttp.Authorizer(r.Context())
		if remithttp.Authorizer(r.Context()) != a {
			t.Error("the same user has got a second authorizer")
		}
		if err := requirePage(w, r, a); err != nil {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	mux := http.NewServeMux()
	mux.Handle("/guard/{id}", guard(impersonate(guard(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))))
	mux.Handle("/handler/{id}", guard(impersonate(z.Handle(requirePage))))
	mux.Handle("/context/{id}", guard(impersonate(plain)))
	for path, want := range map[string]int{
		"/guard/1?as=anna":   200,
		"/guard/1?as=ben":    403,
		"/guard/1?as=":       401,
		"/handler/1?as=anna": 200,
		"/handler/1?as=ben":  403,
		"/context/1?as=anna": 200,
		"/context/1?as=ben":  403,
	} {
		if got := serve(mux, "anna", path).Code; got != want {
			t.Errorf("%s: got %d, want %d", path, got, want)
		}
	}
}

func TestIncompleteAuthorizationCannotBuildRoutes(t *testing.T) {
	client := pagesClient(t)
	for name, z := range map[string]*remithttp.Authorization{
		"no database":       {Client: client, Subject: signedIn},
		"no subject":        {Client: client, Database: remit.NoMapping()},
		"an invalid tenant": {Client: client, Database: remit.NoMapping(), Subject: signedIn, Tenant: "/ws/x{ws}"},
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("it did not panic")
				}
			}()
			z.Handle(requirePage)
		})
	}
}

func TestHandlerRunsOnlyForAnIdentifiedCaller(t *testing.T) {
	client := pagesClient(t)
	z := &remithttp.Authorization{Client: client, Database: remit.NoMapping(), Subject: signedIn}
	unchecked := func(http.ResponseWriter, *http.Request, *remit.Authorizer) error { return nil }
	mux := http.NewServeMux()
	mux.Handle("/private", z.Handle(unchecked))
	mux.Handle("/public", z.Handle(unchecked, remithttp.AllowAnonymous()))
	mux.Handle("/guarded", z.Require("read", "/ws/1/page/2", remithttp.AllowAnonymous())(z.Handle(unchecked)))
	expect := func(user, path string, want int) {
		t.Helper()
		if got := serve(mux, user, path).Code; got != want {
			t.Errorf("%s as %q: got %d, want %d", path, user, got, want)
		}
	}
	expect("", "/private", 401)
	expect("broken", "/private", 503)
	expect("broken", "/public", 503)
	expect("", "/public", 200)
	expect("", "/guarded", 200)

	if err := client.Close(); err != nil {
		t.Fatal(err)
	}
	expect("anna", "/private", 200) // it needs no node
}

func TestInnerRouterKeepsTheTenant(t *testing.T) {
	z := &remithttp.Authorization{Client: pagesClient(t), Database: remit.NoMapping(), Subject: signedIn, Tenant: "/ws/{ws}"}
	var ofGuard, ofHandler *remit.Authorizer
	inner := http.NewServeMux()
	inner.Handle("/pages", z.Handle(func(_ http.ResponseWriter, _ *http.Request, a *remit.Authorizer) error {
		ofHandler = a
		return nil
	}))
	mount := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ofGuard = remithttp.Authorizer(r.Context())
		http.StripPrefix("/ws/"+r.PathValue("ws"), inner).ServeHTTP(w, r)
	})
	outer := http.NewServeMux()
	outer.Handle("/ws/{ws}/", z.Require("read", "/ws/{ws}")(mount))
	if got := serve(outer, "anna", "/ws/1/pages").Code; got != 200 || ofHandler != ofGuard {
		t.Errorf("got %d, and the handler shares the tenant's authorizer: %t", got, ofHandler == ofGuard)
	}
}

func TestListThatDoesNotFitTheURLIsNoOutage(t *testing.T) {
	z := &remithttp.Authorization{Client: pagesClient(t), Database: remit.NoMapping(), Subject: signedIn, Tenant: "/ws/{ws}"}
	table := remit.Table{Resource: "/ws/{ws:int}/page/{id:int}"}
	mux := http.NewServeMux()
	mux.Handle("/ws/{ws}/pages/{id}", z.Handle(func(_ http.ResponseWriter, r *http.Request, a *remit.Authorizer) error {
		_, err := a.ListFilter(r.Context(), "read", table, remit.Fixed("id", r.PathValue("id")))
		return err
	}))
	for path, want := range map[string]int{
		"/ws/1/pages/1":     200,
		"/ws/seven/pages/1": 400,
		"/ws/01/pages/1":    400,
		"/ws/1/pages/seven": 400,
		"/ws/1/pages/%ff":   400,
	} {
		if got := serve(mux, "anna", path).Code; got != want {
			t.Errorf("%s: got %d, want %d", path, got, want)
		}
	}
}
