{{/* Rejects values that cannot work, before any hook has removed a node. values.schema.json covers the simple mistakes. */}}
{{- $name := include "remit.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $replicas := int .Values.replicas }}
{{- if eq $replicas 2 }}
{{- fail "replicas is 2: a cluster of two nodes is unavailable as soon as either fails. Use 1 or 3" }}
{{- end }}
{{- range $flag, $value := .Values.settings }}
{{- if not (regexMatch "^[a-z][a-z-]*[a-z]$" $flag) }}
{{- fail (printf "settings.%s is not a flag of remit serve: did you mean settings.%s?" $flag ($flag | kebabcase | trimAll "-" | trimPrefix "remit-")) }}
{{- else if has (trimSuffix "-file" $flag) (list "key" "root-key" "gossip-key" "join-key") }}
{{- fail (printf "settings.%s is a secret: store it in a Secret and set existingSecret" $flag) }}
{{- else if has $flag (list "data-dir" "node-name" "join" "bootstrap-expect" "http-addr" "grpc-addr" "raft-addr" "gossip-addr" "metrics-addr" "advertise-addr" "tls-cert" "tls-key" "tls-ca" "tls-ca-key" "config" "dev" "replica") }}
{{- fail (printf "settings.%s is managed by the chart and cannot be set" $flag) }}
{{- else if eq $flag "tls-hosts" }}
{{- fail "settings.tls-hosts cannot be set: use hosts instead" }}
{{- end }}
{{- end }}

{{- if (.Values.relay).enabled }}
{{- range $secret, $content := dict "databaseSecret" "the PostgreSQL URL" "keySecret" "an API key with the admin role editor" }}
{{- if not (and (dig $secret "name" "" $.Values.relay) (dig $secret "key" "" $.Values.relay)) }}
{{- fail (printf "relay.%s needs the name and key of an existing Secret with %s" $secret $content) }}
{{- end }}
{{- end }}
{{- range $flag, $_ := .Values.relay.settings }}
{{- if not (regexMatch "^[a-z][a-z-]*[a-z]$" $flag) }}
{{- fail (printf "relay.settings.%s is not a flag of remit sync: did you mean relay.settings.%s?" $flag ($flag | kebabcase | trimAll "-" | trimPrefix "remit-")) }}
{{- else if has $flag (list "key" "database") }}
{{- fail (printf "relay.settings.%s is a secret: store it in a Secret and set relay.%sSecret" $flag $flag) }}
{{- else if has $flag (list "addr" "tls-ca" "metrics-addr") }}
{{- fail (printf "relay.settings.%s is managed by the chart and cannot be set" $flag) }}
{{- end }}
{{- end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- $claim := (first .spec.volumeClaimTemplates).spec }}
{{- $size := $claim.resources.requests.storage }}
{{- if ne (include "remit.bytes" $size) (include "remit.bytes" $.Values.storage.size) }}
{{- fail (printf "storage.size cannot change from %s to %s, because the volume template of a StatefulSet is immutable. Keep the size, or see \"Expand volumes\" in docs/operations/kubernetes.md" $size $.Values.storage.size) }}
{{- end }}
{{- $class := $claim.storageClassName | default "" }}
{{- $wanted := $.Values.storage.className | default "" }}
{{- if ne $class $wanted }}
{{- fail (printf "storage.className cannot change from %q to %q, because the volume template of a StatefulSet is immutable. Keep the class, or see \"Change the storage class\" in docs/operations/kubernetes.md" $class $wanted) }}
{{- end }}
{{- else }}
{{- $volumes := include "remit.volumeCount" . | int }}
{{- if gt $volumes $replicas }}
{{- fail (printf "replicas is %d, but the volumes of %d nodes exist, and the missing nodes would still count as voters. Set replicas=%d and scale down afterwards, or delete the volumes of nodes that have left" $replicas $volumes $volumes) }}
{{- end }}
{{- if .Release.IsUpgrade }}
{{- range (lookup "apps/v1" "StatefulSet" $namespace "").items }}
{{- if deepEqual .spec.selector.matchLabels (include "remit.selector" $ | fromYaml) }}
{{- fail (printf "the name cannot change from %s to %s, because that would replace the cluster with an empty one. Set fullnameOverride=%s" .metadata.name $name .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- with $secret := lookup "v1" "Secret" $namespace (include "remit.secret" .) }}
{{- $keys := list "root-key" "gossip-key" }}
{{- if not $.Values.certManager.issuerRef }}{{ $keys = concat $keys (list "ca.pem" "ca-key.pem") }}{{ end }}
{{- range $key := $keys }}
{{- if not (hasKey ($secret.data | default dict) $key) }}
{{- fail (printf "Secret %s has no key %s: see \"Secrets\" in docs/operations/kubernetes.md" $secret.metadata.name $key) }}
{{- end }}
{{- end }}
{{- /* Revisions of earlier charts contain the Secret. Helm deletes what the next revision lacks, unless the live object has this annotation. */}}
{{- if and $.Release.IsUpgrade (not $.Values.existingSecret) (ne (dig "annotations" "helm.sh/resource-policy" "" .metadata) "keep") }}
{{- fail (printf "Secret %s is not protected from deletion by Helm. Run: kubectl annotate secret %s -n %s helm.sh/resource-policy=keep" $name $name $namespace) }}
{{- end }}
{{- end }}
