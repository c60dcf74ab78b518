package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	prometheus "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/lint"
	"helm.sh/helm/v4/pkg/chart/v2/lint/support"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/strvals"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
)

const chartFolder = "../../release/chart"

// kubernetesVersions are those whose schemas the manifests have to fit.
var kubernetesVersions = []string{"1.35", "1.36", "1.37"}

func loadChart(t *testing.T) *chart.Chart {
	t.Helper()
	c, err := load(chartFolder, "0.1.0")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// parse reads manifests.
func parse(manifests string) ([]unstructured.Unstructured, error) {
	var all []unstructured.Unstructured
	for decoder := yaml.NewYAMLOrJSONDecoder(strings.NewReader(manifests), 4096); ; {
		var one unstructured.Unstructured
		if err := decoder.Decode(&one.Object); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		if one.Object != nil {
			all = append(all, one)
		}
	}
}

func TestLint(t *testing.T) {
	for _, message := range lint.RunAll(chartFolder, nil, "test").Messages {
		if message.Severity > support.InfoSev {
			t.Error(message)
		}
	}
}

// variants are the ways to install the chart.
func variants(t *testing.T) map[string]string {
	all := map[string]string{}
	for name, values := range map[string]string{
		"one": "replicas=1", "three": "", "five": "replicas=5", "own-secret": "existingSecret=mine",
		"cert-manager": "certManager.issuerRef.kind=Issuer,certManager.issuerRef.name=mine,hosts={10.0.0.1,remit.example.com}",
		"all": "imagePullSecrets[0].name=mine,service.type=LoadBalancer,service.annotations.a=b,serviceMonitor.enabled=true,serviceMonitor.labels.a=b," +
			"storage.className=fast,clusterDomain=example.com,podAnnotations.a=b,podLabels.a=b,nodeSelector.a=b,tolerations[0].operator=Exists," +
			"affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].key=a," +
			"affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].operator=Exists," +
			"priorityClassName=high,settings.drain=20s,settings.snapshot-threshold=1000000,settings.authzen-resource={/a,/b}," + relayValues +
			",relay.settings.retention=720h,relay.podLabels.a=b,relay.podAnnotations.a=b," +
			"relay.extraVolumes[0].name=db,relay.extraVolumes[0].configMap.name=db,relay.extraVolumeMounts[0].name=db,relay.extraVolumeMounts[0].mountPath=/db",
		"relay":         relayValues + ",certManager.issuerRef.name=mine",
		"backup-s3":     s3Values + ",backup.retention=30d,backup.credentialsSecret=aws,serviceAccount.create=true,serviceAccount.annotations.a=b",
		"backup-volume": volumeValues,
		"gossip-secret": "gossipKeySecret=mine,readReplicas=2",
		"inspect":       volumeValues + ",readReplicas=2,recovery.enabled=true",
		"recover": s3Values + ",backup.credentialsSecret=aws,serviceAccount.create=true,recovery.enabled=true,recovery.from=remit-1," +
			"imagePullSecrets[0].name=mine,priorityClassName=high,nodeSelector.a=b,tolerations[0].operator=Exists",
		"read": volumeValues + ",readReplicas=2", "read-auto": "readReplicas=auto,certManager.issuerRef.name=mine",
	} {
		parsed, err := strvals.Parse(values)
		if err == nil {
			all[name], err = render(loadChart(t), parsed)
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	manifests, err := withoutHelm(loadChart(t))
	if err != nil {
		t.Fatal(err)
	}
	all["without-helm"] = manifests
	page, err := os.ReadFile("../../../docs/operations/kubernetes.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, example := range regexp.MustCompile("(?s)```yaml\n(apiVersion: .*?)```").FindAllStringSubmatch(string(page), -1) {
		all["page"] += "---\n" + example[1]
	}
	return all
}

// TestSchemas needs kubernetes-validate, which make chart installs.
func TestSchemas(t *testing.T) {
	validate := os.Getenv("REMIT_KUBERNETES_VALIDATE")
	if validate == "" {
		t.Skip("make chart runs this test")
	}
	folder := t.TempDir()
	var files []string
	for name, manifests := range variants(t) {
		file := filepath.Join(folder, name+".yaml")
		if err := os.WriteFile(file, []byte(manifests), 0o600); err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	for _, version := range kubernetesVersions {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			output, err := exec.Command(validate, append([]string{"--strict", "--no-warn", "--quiet", "-k", version}, files...)...).CombinedOutput()
			if err != nil {
				t.Errorf("%v\n%s", err, output)
			}
		})
	}
}

// TestCustomResources reads the kinds that are not of Kubernetes itself as their controllers do.
func TestCustomResources(t *testing.T) {
	seen := map[string]int{}
	for _, manifests := range variants(t) {
		all, err := parse(manifests)
		if err != nil {
			t.Fatal(err)
		}
		for _, one := range all {
			var into any
			switch one.GetKind() {
			case certmanager.CertificateKind:
				into = &certmanager.Certificate{}
			case prometheus.ServiceMonitorsKind:
				into = &prometheus.ServiceMonitor{}
			case prometheus.PrometheusRuleKind:
				into = &prometheus.PrometheusRule{}
			default:
				continue
			}
			seen[one.GetKind()]++
			text, err := one.MarshalJSON()
			if err != nil {
				t.Fatal(err)
			}
			decoder := json.NewDecoder(bytes.NewReader(text))
			decoder.DisallowUnknownFields()
			if err := decoder.Decode(into); err != nil {
				t.Errorf("%s %s: %v", one.GetKind(), one.GetName(), err)
			}
		}
	}
	if len(seen) != 3 {
		t.Errorf("the variants have only %v", seen)
	}
}

// TestSettings compares the variables of the pods with the flags of the program.
func TestSettings(t *testing.T) {
	program := os.Getenv("REMIT_PROGRAM")
	if program == "" {
		t.Skip("make chart runs this test")
	}
	help, err := exec.Command(program, "serve", "--help").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, help)
	}
	known := map[string]bool{"REMIT_ADDR": true, "REMIT_KEY": true, "REMIT_KEY_FILE": true, "REMIT_DATABASE_FILE": true} // of the other commands
	for _, flag := range regexp.MustCompile(`(?m)^ +--([a-z-]+)`).FindAllSubmatch(help, -1) {
		variable := "REMIT_" + strings.ToUpper(strings.ReplaceAll(string(flag[1]), "-", "_"))
		known[variable] = true
		if strings.HasSuffix(variable, "_KEY") {
			known[variable+"_FILE"] = true
		}
	}
	for name, manifests := range variants(t) {
		for _, variable := range regexp.MustCompile(`name: (REMIT_[A-Z_]+)`).FindAllStringSubmatch(manifests, -1) {
			if !known[variable[1]] {
				t.Errorf("%s: remit serve has no flag for %s", name, variable[1])
			}
		}
	}
}

func TestPackingTwice(t *testing.T) {
	var packed [2][]byte
	for i := range packed {
		folder := t.TempDir()
		if err := pack(loadChart(t), folder, time.Unix(1, 0)); err != nil {
			t.Fatal(err)
		}
		var err error
		if packed[i], err = os.ReadFile(filepath.Join(folder, "remit-0.1.0.tgz")); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(packed[0], packed[1]) {
		t.Error("two archives of one chart differ")
	}
	c, err := loader.LoadArchive(bytes.NewReader(packed[0]))
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(c.Metadata.Version, c.Metadata.AppVersion, len(c.Files)); got != "0.1.00.1.01" {
		t.Errorf("packed: %s", got)
	}
}
