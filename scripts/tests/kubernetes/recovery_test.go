package main

import (
	"errors"
	"net/http"
	"strings"
	"testing"
)

const (
	endRecovery = "recovery.enabled=false,recovery.from="
	recoverJob  = "recover --data-dir=/var/lib/remit/data --yes --hold=true"
)

// No order of steps starts the old volumes beside the recovered one, or recovers a volume twice.
func testRecovery(t *testing.T, r *release) {
	r.upgrade("readReplicas=auto")
	r.autoscale(2)
	before := r.settleWithReads(2)
	r.rejects("before the nodes are stopped", r.changing("recovery.enabled=true,recovery.from=remit-1")...)

	stuck := corePath(r.namespace, "pods/remit-2") // as on a machine that is unreachable
	r.send(http.MethodPatch, stuck, `{"metadata": {"finalizers": ["example.com/stuck"]}}`)
	r.set("recovery.enabled=true")
	r.rejects("cannot recover while pod", r.changing("recovery.from=remit-1")...)
	r.send(http.MethodPatch, stuck, `{"metadata": {"finalizers": null}}`)
	must(t, r.awaitStopped(t.Context(), r.namespace))
	r.rejects("expected one of remit-0, remit-1, remit-2", r.changing("recovery.from=remit-read-0")...)
	r.expectJobs()

	r.failJobs.Store(true)
	r.rejects("pre-upgrade hooks failed", r.changing("recovery.from=remit-0")...)
	r.rejects("the recovery has failed", r.changing(endRecovery)...)
	r.expectJobs(recoverJob)
	r.failJobs.Store(false)
	r.set("recovery.from=remit-1")
	r.set("recovery.from=remit-1")
	r.expectJobs(recoverJob)

	r.rejects("To end a recovery", r.changing("recovery.enabled=false")...)
	r.rejects("data-remit-0 data-remit-2", r.changing(endRecovery)...)
	r.send(http.MethodDelete, corePath(r.namespace, "persistentvolumeclaims/data-remit-0"), "")
	r.send(http.MethodDelete, corePath(r.namespace, "persistentvolumeclaims/data-remit-2"), "")
	r.settle(0, 1)
	r.rejects("data-remit-0 is deleted", r.changing("recovery.from=remit-0")...)
	r.rejects("remit-1 would not start", r.changing(endRecovery+",replicas=1")...)
	r.set(endRecovery)
	after := r.settleWithReads(2)
	r.same("volumes", before.volumes[1:2], after.volumes[1:2])

	r.helm("rollback", "remit") // which only stops the nodes
	must(t, r.awaitStopped(t.Context(), r.namespace))
	r.set(endRecovery)
	r.set("podAnnotations.a=b")
	r.same("volumes", after.volumes, r.settleWithReads(2).volumes)
	r.expectJobs()
}

// A Job that outlasts Helm is neither repeated nor forgotten.
func testInterruptedRecovery(t *testing.T, r *release) {
	r.upgrade("replicas=3")
	r.settle(3, 3)
	r.set("recovery.enabled=true")
	r.settle(0, 3)
	upgrade := r.changing("recovery.from=remit-0")
	impatient := append(r.changing("recovery.from=remit-0"), "--timeout=1s")

	r.pauseJobs.Store(true)
	r.rejects("pre-upgrade hooks failed", impatient...)
	r.rejects("remit-recover is still running", impatient...)
	r.pauseJobs.Store(false)
	r.await("the Job has succeeded", func() error {
		var job struct{ Status struct{ Succeeded int } }
		r.get("/apis/batch/v1/namespaces/"+r.namespace+"/jobs/remit-recover", &job)
		if job.Status.Succeeded == 0 {
			return errors.New("it is running")
		}
		return nil
	})
	r.rejects("has recovered the volume of remit-0", r.changing(endRecovery)...)
	r.rejects("has recovered the volume of remit-0", r.changing("recovery.from=remit-1")...)

	notes := r.helm(upgrade...)
	r.expectJobs(recoverJob, "recover --data-dir=/var/lib/remit/data --dry-run")
	deletion := "kubectl delete pvc -n " + r.namespace + " data-remit-1 data-remit-2"
	if !strings.Contains(notes, deletion) {
		t.Errorf("%q is missing in %s", deletion, notes)
	}
	r.rejects(deletion, r.changing(endRecovery)...)
}

// An inspection can be abandoned, and losing the recovered volume does not make the chart ask for the others to be deleted.
func testAbandonedRecovery(_ *testing.T, r *release) {
	r.helm("install", "remit", r.previousChart, "--create-namespace")
	before := r.settle(3, 3)
	r.helm("upgrade", "remit", r.chart, "--reuse-values", "--set", "recovery.enabled=true")
	r.settle(0, 3)
	r.set(endRecovery)
	r.same("volumes", before.volumes, r.settle(3, 3).volumes)

	r.set("recovery.enabled=true")
	r.settle(0, 3)
	r.send(http.MethodDelete, corePath(r.namespace, "persistentvolumeclaims"), "") // to restore a backup instead
	r.set(endRecovery)
	r.settle(3, 3)

	r.set("recovery.enabled=true")
	r.settle(0, 3)
	r.set("recovery.from=remit-2,recovery.hold=false")
	r.expectJobs("recover --data-dir=/var/lib/remit/data --yes --hold=false")
	r.send(http.MethodDelete, corePath(r.namespace, "persistentvolumeclaims/data-remit-2"), "")
	r.rejects("the recovered volume data-remit-2 is deleted", r.changing(endRecovery)...)
}
