{{- /*
Recovery from lost quorum takes three upgrades, and recovery-checks.yaml enforces their order:

1. recovery.enabled stops all nodes, and inspects their volumes.
2. recovery.from recovers one volume. That is a hook, so a rollback does not repeat it, and the ConfigMap changes only if it succeeds.
3. Without both, the nodes start.
*/}}
{{- if (.Values.recovery).enabled }}
{{- $name := include "remit.name" . }}
{{- $from := .Values.recovery.from }}
{{- $recorded := include "remit.recovery" . | fromJson }}

{{- /* Only once: after a second recovery, remit recover revocations would not look for what the first one has lost. */}}
{{- $recovers := and $from (ne $from (get $recorded "from")) }}
{{- if $recovers }}
{{- $others := omit (include "remit.claims" . | fromJson) $from }}
{{- $_ := set $recorded "from" $from }}
{{- $_ := set $recorded "outdatedClaims" (values $others | sortAlpha | join ",") }}
{{- end }}
{{- with include "remit.readName" . }}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace . }}
{{- $_ := set $recorded "readReplicas" .spec.replicas }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-recovery
  labels:
    {{- include "remit.labels" . | nindent 4 }}
data:
  {{- range list "from" "outdatedClaims" "readReplicas" }}
  {{ . }}: {{ get $recorded . | quote }}
  {{- end }}

{{- if $recovers }}
{{- $flags := list "--yes" }}
{{- /* Always explicit, because the default depends on the image's version. */}}
{{- $flags = append $flags (printf "--hold=%t" (dig "hold" true .Values.recovery)) }}
{{- /* Still a hook, so that Helm deletes the earlier Job. */}}
{{- if eq $from (include "remit.unrecordedRecovery" .) }}{{ $flags = list "--dry-run" }}{{ end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-recover
  labels:
    {{- include "remit.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    {{- include "remit.recoveryPod" (dict "root" . "pod" $from "flags" $flags "restartPolicy" "Never") | nindent 4 }}
{{- else if not $from }}
{{- /* Not hooks: Helm would wait for those whose volume is lost. */}}
{{- range $i := until (int .Values.replicas) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A Job is immutable, so each revision has its own. */}}
  name: {{ trunc 45 $name }}-inspect-{{ $i }}-r{{ $.Release.Revision }}
  labels:
    {{- include "remit.labels" $ | nindent 4 }}
spec:
  backoffLimit: 1000 # it fails until the node has stopped, and Kubernetes deletes its log at the limit
  template:
    {{- include "remit.recoveryPod" (dict "root" $ "pod" (printf "%s-%d" $name $i) "flags" (list "--dry-run") "restartPolicy" "OnFailure") | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
