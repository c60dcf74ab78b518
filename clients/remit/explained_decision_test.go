package remit

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

func TestExplainSendsTheRequestOfItsCheck(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(allowByName)
		kind := NewResourceType(TypeDeclaration[string, time.Month]{
			Name: "doc", Permissions: []time.Month{time.May}, RequestValues: map[string]string{"ip": "ip"},
			Table:   Table{Resource: "/ws/1/doc/{id:int}", Values: map[string]string{"state": "{state}"}},
			Columns: func(state string) map[string]any { return map[string]any{"state": state} },
		})
		who := Subject{Principal: "anna", Groups: []string{"group:a"}, Actor: "bot"}
		a := NewAuthorizer(w.client(Config{}), answering(idle), who, AuthorizerConfig{Values: map[string]string{"ip": "10.0.0.1:80"}})
		if _, err := kind.Unsaved().For(a).Explain(t.Context(), time.May, "draft", ExtraParents("/ws/1/team/a")); err != nil {
			t.Fatal(err)
		}
		calls := w.calls()
		batch := calls[0].request.(*accessv1.BatchCheckRequest)
		check := batch.Checks[0]
		want := &accessv1.ExplainRequest{
			Permission: check.Permission, ResourceUri: check.ResourceUri, Acting: check.Acting, Groups: check.Groups,
			Values: check.Values, Parents: check.Parents, Token: batch.Token,
		}
		if !proto.Equal(calls[1].request, want) || len(want.Values) != 2 || len(want.Parents) != 1 {
			t.Errorf("got %v, want %v", calls[1].request, want)
		}
		if exemption := calls[1].headers.Get(freshMappingHeader); len(exemption) != 1 {
			t.Errorf("got the exemptions %q", exemption)
		}
	})
}

func TestExplainInShadowModeCannotFail(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(notReady)
		a := NewAuthorizer(w.client(Config{Shadow: true}), Database{}, Principal("anna"), AuthorizerConfig{})
		for _, expected := range []bool{true, false} {
			why, err := a.Explain(t.Context(), "read", "/a", Expected(expected))
			if err != nil || why.Allowed != expected || why.StaffOnly().Code != ShadowMode {
				t.Errorf("got %#v and %v", why, err)
			}
		}
	})
}

func TestExplainOfARememberedCheckFailsFast(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(allowByName)
		z := Authorization{Client: w.client(Config{}), Database: answering(idle)}
		a := z.Job(Principal("anna"), "")
		if _, err := a.Check(t.Context(), "read", "/a"); err != nil {
			t.Fatal(err)
		}
		w.answers(notReady)
		if _, err := a.Check(t.Context(), "read", "/b"); err == nil {
			t.Fatal("there is no outage")
		}
		began := time.Now()
		if _, err := a.Explain(t.Context(), "read", "/a"); Reason(err) != "NODE_NOT_READY" || time.Since(began) != 0 {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}
