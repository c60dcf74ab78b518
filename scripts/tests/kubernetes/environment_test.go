package main

import (
	"encoding/json"
	"strings"
	"testing"
)

// The cases are those of Kubernetes' own documentation and tests.
func TestExpand(t *testing.T) {
	e := environment{"NAME": "remit-0", "EMPTY": "", "NESTED": "$(NAME)"}
	for text, want := range map[string]string{
		"plain":                       "plain",
		"$(NAME).nodes":               "remit-0.nodes",
		"$(NAME)$(NAME)":              "remit-0remit-0",
		"a$(EMPTY)b":                  "ab",
		"$(UNKNOWN)/x":                "$(UNKNOWN)/x",
		"$$(NAME)":                    "$(NAME)",
		"$$$(NAME)":                   "$remit-0",
		"$(NESTED)":                   "$(NAME)",
		"$NAME ${NAME} $":             "$NAME ${NAME} $",
		"$(NAME":                      "$(NAME",
		"/etc/tls/$(NAME)/ca.crt $$1": "/etc/tls/remit-0/ca.crt $1",
	} {
		if got := e.expand(text); got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

func TestEnvironment(t *testing.T) {
	c := &cluster{
		services: map[string]*service{"remit": {Metadata: meta{Name: "remit"}}},
		stored: map[string]*stored{
			"ConfigMap/start": {Kind: "ConfigMap", Data: map[string]string{"expect": "3", "A": "of the map"}},
			"Secret/keys":     {Kind: "Secret", Data: map[string]string{"root": "c2VjcmV0"}},
		},
	}
	c.services["remit"].Spec.Ports = []servicePort{{Name: "http", Port: 7600}}
	c.services["remit"].Spec.ClusterIP = "10.96.1.1"
	p := &pod{cluster: c, name: "pod-0"}
	if err := json.Unmarshal([]byte(`{"spec": {"containers": [{"envFrom": [{"configMapRef": {"name": "start"}}], "env": [
		{"name": "EARLY", "value": "$(LATE)"},
		{"name": "LATE", "value": "$(A)"},
		{"name": "A", "value": "own"},
		{"name": "KEY", "valueFrom": {"secretKeyRef": {"name": "keys", "key": "root"}}},
		{"name": "MAYBE", "valueFrom": {"secretKeyRef": {"name": "keys", "key": "other", "optional": true}}},
		{"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
		{"name": "HOST", "value": "$(REMIT_SERVICE_HOST)"}]}]}}`), &p.podObject); err != nil {
		t.Fatal(err)
	}
	got, err := p.environment(&p.Spec.Containers[0])
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"expect": "3", "A": "own", "EARLY": "$(LATE)", "LATE": "of the map", "KEY": "secret", "POD": "pod-0",
		"HOST": "10.96.1.1", "REMIT_PORT": "tcp://10.96.1.1:7600",
	} {
		if got[name] != want {
			t.Errorf("%s is %q, want %q", name, got[name], want)
		}
	}
	if _, ok := got["MAYBE"]; ok {
		t.Error("an optional variable without a source is there")
	}
	delete(c.stored, "Secret/keys")
	if _, err := p.environment(&p.Spec.Containers[0]); err == nil {
		t.Error("the container starts without its Secret")
	}
}

func TestUnknownPodFieldIsRejected(t *testing.T) {
	err := json.Unmarshal([]byte(`{"spec": {"containers": [{"stdin": true}]}}`), new(podObject))
	if err == nil || !strings.Contains(err.Error(), "stdin") {
		t.Errorf("got %v, want an error that names the field", err)
	}
}
