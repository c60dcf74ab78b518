{{/* What the last upgrade has recorded about a recovery, in JSON; an empty object if none is in progress. See recovery.yaml. */}}
{{- define "remit.recovery" -}}
{{ lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-recovery" (include "remit.name" .)) | dig "data" dict | toJson }}
{{- end }}

{{/* The UIDs of the voters' volume claims by pod, in JSON. No new pod can use a claim that is being deleted, so it is left out. */}}
{{- define "remit.claims" -}}
{{- $pattern := printf "^data-%s-[0-9]$" (include "remit.name" . | regexQuoteMeta) }}
{{- $claims := dict }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if and (regexMatch $pattern .metadata.name) (not .metadata.deletionTimestamp) }}
{{- $_ := set $claims (trimPrefix "data-" .metadata.name) .metadata.uid }}
{{- end }}
{{- end }}
{{- toJson $claims }}
{{- end }}

{{/*
The pod whose volume a Job has recovered after Helm stopped waiting for it; empty if there is none. The next upgrade replaces that Job with a
dry run, which therefore means the same.
*/}}
{{- define "remit.unrecordedRecovery" -}}
{{- $name := include "remit.name" . }}
{{- $record := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-recovery" $name) }}
{{- $job := lookup "batch/v1" "Job" .Release.Namespace (printf "%s-recover" $name) }}
{{- if and $record $job }}
{{- $container := first $job.spec.template.spec.containers }}
{{- $ofThisRecovery := ge $job.metadata.creationTimestamp $record.metadata.creationTimestamp }}
{{- $recovered := or $job.status.succeeded (has "--dry-run" $container.args) }}
{{- if and $ofThisRecovery $recovered }}{{ $container.name }}{{ end }}
{{- end }}
{{- end }}

{{/* The template of a pod that runs remit recover on a voter's volume. Like the voter, it can read the backup, to compare the two. */}}
{{- define "remit.recoveryPod" -}}
{{- $values := .root.Values }}
{{- $backup := $values.backup | default dict -}}
metadata:
  labels:
    app.kubernetes.io/name: remit-recovery
    app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
spec:
  restartPolicy: {{ .restartPolicy }}
  {{- with include "remit.serviceAccount" .root }}
  serviceAccountName: {{ . | quote }}
  {{- end }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    {{- include "remit.podSecurity" . | nindent 4 }}
  containers:
    - name: {{ .pod }} {{- /* for kubectl logs --prefix */}}
      image: {{ include "remit.image" .root | quote }}
      imagePullPolicy: {{ $values.image.pullPolicy }}
      args: {{ concat (list "recover" "--data-dir=/var/lib/remit/data") .flags | toJson }}
      {{- with $backup.credentialsSecret }}
      envFrom:
        - secretRef: {name: {{ . | quote }}}
      {{- end }}
      resources:
        {{- toYaml $values.resources | nindent 8 }}
      securityContext:
        {{- include "remit.containerSecurity" . | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/remit}
        - {name: tmp, mountPath: /tmp}
        {{- if $backup.volume }}
        - {name: remit-backup, mountPath: /var/backups/remit, readOnly: true}
        {{- end }}
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: data-{{ .pod }}}
    - name: tmp
      emptyDir: {}
    {{- with $backup.volume }}
    - name: remit-backup
      {{- toYaml . | nindent 6 }}
    {{- end }}
  {{- range $field := list "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" }}
  {{- with get $values $field }}
  {{ $field }}: {{ toJson . }}
  {{- end }}
  {{- end }}
{{- end }}
