{{/* The name of all objects: that of the release, with remit in it. */}}
{{- define "remit.name" -}}
{{- $name := .Release.Name }}
{{- if not (contains "remit" $name) }}{{ $name = printf "%s-remit" $name }}{{ end }}
{{- .Values.fullnameOverride | default $name | trunc 50 | trimSuffix "-" }}
{{- end }}

{{- define "remit.selector" -}}
app.kubernetes.io/name: remit
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Another name, because the nodes' selector is immutable and would match any additional label. */}}
{{- define "remit.relaySelector" -}}
app.kubernetes.io/name: remit-relay
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "remit.labels" -}}
{{ include "remit.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | quote }}
{{- end }}

{{- define "remit.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default (.Chart.AppVersion | replace "+" "_") }}
{{- end }}

{{/* The end of a Service's name: .svc, or .svc.cluster.local. */}}
{{- define "remit.svc" -}}
svc{{ with .Values.clusterDomain }}.{{ trimAll "." . }}{{ end }}
{{- end }}

{{- define "remit.secret" -}}
{{ .Values.existingSecret | default (include "remit.name" .) }}
{{- end }}

{{/* The nodes' service account; empty for the namespace's default. */}}
{{- define "remit.serviceAccount" -}}
{{- $account := .Values.serviceAccount | default dict }}
{{- if $account.name }}{{ $account.name }}{{ else if $account.create }}{{ include "remit.name" . }}{{ end }}
{{- end }}

{{/* The names by which clients call a node, as a list in JSON, for a namespace and a pod. */}}
{{- define "remit.hosts" -}}
{{- $name := include "remit.name" .root }}
{{- $svc := include "remit.svc" .root }}
{{- $hosts := list $name (printf "%s.%s" $name .namespace) (printf "%s.%s.svc" $name .namespace) }}
{{- $hosts = concat $hosts (list (printf "%s.%s.%s" $name .namespace $svc) (printf "%s-nodes.%s.%s" $name .namespace $svc) (printf "%s.%s-nodes.%s.%s" .pod $name .namespace $svc)) }}
{{- concat $hosts (.root.Values.hosts | default list) | uniq | toJson }}
{{- end }}

{{/* The nodes that are too many now, as a list in JSON, the last one first. */}}
{{- define "remit.leaving" -}}
{{- $name := include "remit.name" . }}
{{- $leaving := list }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- range $i := untilStep (int (sub .spec.replicas 1)) (int (sub $.Values.replicas 1)) -1 }}
{{- $leaving = append $leaving (printf "%s-%d" $name $i) }}
{{- end }}
{{- end }}
{{- toJson $leaving }}
{{- end }}

{{/* The number of nodes that have volumes: the highest ordinal, plus one. Volumes outlive the release. */}}
{{- define "remit.volumeCount" -}}
{{- $prefix := printf "data-%s-" (include "remit.name" .) }}
{{- $count := 0 }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if and (regexMatch (printf "^%s[0-9]$" (regexQuoteMeta $prefix)) .metadata.name) (not .metadata.deletionTimestamp) }}
{{- $count = trimPrefix $prefix .metadata.name | add1 | max $count }}
{{- end }}
{{- end }}
{{- $count }}
{{- end }}

{{/* A quantity in bytes. The API server normalises quantities: 1024Mi comes back as 1Gi, and 1.1Gi as 1181116006400m. */}}
{{- define "remit.bytes" -}}
{{- $unit := regexFind "[A-Za-z]*$" . }}
{{- $factors := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 }}
{{- mulf (trimSuffix $unit .) (get $factors $unit) | ceil | int64 }}
{{- end }}

{{/* Where a pod finds the authority. */}}
{{- define "remit.authority" -}}
{{ if .Values.certManager.issuerRef }}/etc/remit/tls/$(POD_NAME)/ca.crt{{ else }}/etc/remit/secret/ca.pem{{ end }}
{{- end }}

{{/* Seconds of settings.drain, how long a node takes new calls after it was told to end. */}}
{{- define "remit.drain" -}}
{{- $drain := get (.Values.settings | default dict) "drain" | default "3s" | toString }}
{{- if not (regexMatch "^[0-9]+[sm]$" $drain) }}
{{- fail (printf "invalid settings.drain %q: expected whole seconds or minutes, such as 10s" $drain) }}
{{- end }}
{{- mul (trimSuffix "m" (trimSuffix "s" $drain) | int) (ternary 60 1 (hasSuffix "m" $drain)) }}
{{- end }}

{{/* What protects a pod, as the strictest profile of Kubernetes asks. */}}
{{- define "remit.podSecurity" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
fsGroupChangePolicy: OnRootMismatch
seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "remit.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}

{{/* The StatefulSet of the read replicas; empty without one. Its name can have 52 characters. */}}
{{- define "remit.readName" -}}
{{ if not (kindIs "invalid" .Values.readReplicas) }}{{ include "remit.name" . | trunc 47 | trimSuffix "-" }}-read{{ end }}
{{- end }}

{{/* Not empty if the release uses server-side apply. */}}
{{- define "remit.serverSide" -}}
{{- if semverCompare ">=4.0.0-0" .Capabilities.HelmVersion.Version }}
{{- range dig "metadata" "managedFields" list (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "remit.name" .)) }}
{{- if eq .operation "Apply" }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{/*
spec.replicas of the read replicas; empty to leave the field out.

auto leaves it out if possible, so that a rollback does not scale. But Kubernetes resets a field that Helm removes to 1, so auto repeats
the current number until that is harmless. With server-side apply, it is once an autoscaler owns the field. Client-side apply ignores
owners, and removes whatever the last manifest had, which the annotation records.
*/}}
{{- define "remit.readCount" -}}
{{- if not (kindIs "string" .Values.readReplicas) }}
{{- int .Values.readReplicas }}
{{- else }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "remit.readName" .) }}
{{- $wasInManifest := dig "annotations" "remit.io/replicas-in-manifest" "" .metadata }}
{{- $wouldReset := and $wasInManifest (not (include "remit.serverSide" $)) }}
{{- range .metadata.managedFields }}
{{- $ownsField := hasKey (dig "fieldsV1" "f:spec" dict .) "f:replicas" }}
{{- if and $ownsField (not .subresource) }}{{ $wouldReset = true }}{{ end }}
{{- end }}
{{- if and $wouldReset (ne (int .spec.replicas) 1) }}{{ .spec.replicas }}{{ end }}
{{- else }}
{{- get (include "remit.recovery" . | fromJson) "readReplicas" }}
{{- end }}
{{- end }}
{{- end }}

{{/* Selects the voters or the read replicas. Both have the labels of remit.selector, so the Services include both. */}}
{{- define "remit.kindSelector" -}}
matchLabels:
  {{- include "remit.selector" .root | nindent 2 }}
{{- if include "remit.readName" .root }}
matchExpressions:
  - {key: remit.io/read-replica, operator: {{ ternary "Exists" "DoesNotExist" .read }}}
{{- end }}
{{- end }}

{{/* How many pods of a StatefulSet get a certificate from cert-manager. The argument says whether they are read replicas. */}}
{{- define "remit.certified" -}}
{{ ternary 32 9 . }}
{{- end }}
