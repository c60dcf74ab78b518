package main

import (
	"strings"
	"testing"
)

func TestReadReplicas(t *testing.T) {
	rendered := variants(t)
	for variant, wanted := range map[string][]string{
		"read":      {`"replicas":2`, "REMIT_DISPOSABLE", `"45s"`, `"items":[{"key":"gossip-key"`, "!root-key", "!BOOTSTRAP", "!backup", "!volumeClaim"},
		"read-auto": {`!"replicas"`, "-read-31-tls", "!remit-0-tls", "!ca-key", "!root-key"},
		"three":     {"!StatefulSet"},
	} {
		objects, err := parse(rendered[variant])
		var set []byte
		for _, o := range objects {
			if o.GetKind() == "StatefulSet" && strings.HasSuffix(o.GetName(), "-read") {
				set, err = o.MarshalJSON()
			}
		}
		for _, text := range wanted {
			if text, isAbsent := strings.CutPrefix(text, "!"); err != nil || strings.Contains(string(set), text) == isAbsent {
				t.Errorf("%s: %s is present: %t, %v", variant, text, isAbsent, err)
			}
		}
	}
}
