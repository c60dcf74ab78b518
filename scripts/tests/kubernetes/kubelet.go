package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A kubelet is what a control plane lacks to run pods: it provisions volumes, schedules pods and reports their status.
type kubelet struct {
	api *controlPlane
	// run runs the containers of a pod, until they exit or the context is cancelled. It reports whether they succeeded.
	run func(ctx context.Context, p *podObject, setReady func(bool)) bool
}

// storageClass is the default class. Its volumes are only objects, until run gives them a directory.
const storageClass = `{"metadata": {"name": "standard", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
	"provisioner": "example.com/test", "allowVolumeExpansion": true}`

// start works in the background until the context is cancelled. It reports an error that stops it earlier to fail.
func (k kubelet) start(ctx context.Context, fail func(error)) error {
	if err := k.api.send(ctx, http.MethodPost, "/apis/storage.k8s.io/v1/storageclasses", storageClass); err != nil {
		return err
	}
	group, working := errgroup.WithContext(ctx)
	group.Go(func() error {
		return watch(working, k.api, "/api/v1/persistentvolumeclaims", func(c *claim, deleted bool) error {
			if deleted || c.Spec.VolumeName != "" || c.Metadata.Annotations["volume.kubernetes.io/storage-provisioner"] == "" {
				return nil
			}
			return k.provision(working, c)
		})
	})
	group.Go(func() error {
		terminate := map[string]context.CancelFunc{} // by UID
		return watch(working, k.api, "/api/v1/pods", func(p *podObject, deleted bool) error {
			if terminate[p.Metadata.UID] == nil {
				terminating, cancel := context.WithCancel(working)
				terminate[p.Metadata.UID] = cancel
				group.Go(func() error { return k.manage(working, terminating, p) })
			}
			if deleted || p.Metadata.DeletionTimestamp != "" {
				terminate[p.Metadata.UID]()
			}
			return nil
		})
	})
	go func() {
		if <-working.Done(); ctx.Err() == nil {
			fail(context.Cause(working))
		}
	}()
	return nil
}

// provision creates the volume for a claim. The controller manager binds the two.
func (k kubelet) provision(ctx context.Context, c *claim) error {
	return ignoreStale(k.api.send(ctx, http.MethodPost, "/api/v1/persistentvolumes", fmt.Sprintf(`{"metadata": {"name": "pvc-%s"}, "spec": {
		"claimRef": {"uid": %[1]q, "namespace": %q, "name": %q}, "storageClassName": %q, "capacity": {"storage": %q},
		"accessModes": ["ReadWriteOnce"], "csi": {"driver": "test.example.com", "volumeHandle": %[1]q}}}`,
		c.Metadata.UID, c.Metadata.Namespace, c.Metadata.Name, c.Spec.StorageClassName, c.Spec.Resources.Requests.Storage)))
}

// manage takes a pod from scheduling to deletion.
func (k kubelet) manage(ctx, terminating context.Context, p *podObject) error {
	for !k.resolveClaims(terminating, p) && terminating.Err() == nil {
		_ = harness.Sleep(terminating, 100*time.Millisecond)
	}
	if terminating.Err() != nil {
		return nil // the API server deletes an unscheduled pod by itself
	}
	// The UID keeps a late request from affecting the next pod of the same name.
	path, metadata := corePath(p.Metadata.Namespace, "pods/"+p.Metadata.Name), fmt.Sprintf(`{"name": %q, "uid": %q}`, p.Metadata.Name, p.Metadata.UID)
	if err := k.api.send(ctx, http.MethodPost, path+"/binding", `{"metadata": `+metadata+`, "target": {"name": "node"}}`); err != nil {
		return ignoreStale(err)
	}
	var err error
	report := func(phase string, ready bool) {
		status, _ := json.Marshal(map[string]any{"phase": phase, "conditions": []any{map[string]any{
			"type": "Ready", "status": map[bool]string{true: "True", false: "False"}[ready], "lastTransitionTime": time.Now().Format(time.RFC3339),
		}}})
		err = errors.Join(err, ignoreStale(k.api.send(ctx, http.MethodPatch, path+"/status", fmt.Sprintf(`{"metadata": %s, "status": %s}`, metadata, status))))
	}
	if k.run(terminating, p, func(ready bool) { report("Running", ready) }) {
		report("Succeeded", false)
	} else {
		report("Failed", false)
	}
	if err != nil {
		return err
	}
	<-terminating.Done()
	return ignoreStale(k.api.send(ctx, http.MethodDelete, path, fmt.Sprintf(`{"gracePeriodSeconds": 0, "preconditions": {"uid": %q}}`, p.Metadata.UID)))
}

// resolveClaims notes which volume each claim of a pod is bound to, and reports whether the pod can use them all.
func (k kubelet) resolveClaims(ctx context.Context, p *podObject) bool {
	for _, v := range p.Spec.Volumes {
		if source := v.PersistentVolumeClaim; source != nil {
			var c claim
			err := k.api.get(ctx, corePath(p.Metadata.Namespace, "persistentvolumeclaims/"+source.ClaimName), &c)
			if err != nil || c.Status.Phase != "Bound" || c.Metadata.DeletionTimestamp != "" {
				return false
			}
			source.volume = c.Spec.VolumeName
		}
	}
	return true
}

// ignoreStale drops the error of a request that came too late: its object was already created, deleted or replaced.
func ignoreStale(err error) error {
	if status, ok := errors.AsType[harness.StatusError](err); ok && (status.Code == http.StatusNotFound || status.Code == http.StatusConflict) {
		return nil
	}
	return err
}
