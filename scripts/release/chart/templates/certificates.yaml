{{- if .Values.certManager.issuerRef }}
{{- $name := include "remit.name" . }}
{{- range $set := compact (list $name (include "remit.readName" .)) }}
{{- range $i := until (include "remit.certified" (ne $set $name) | int) }}
{{- $pod := printf "%s-%d" $set $i }}
{{- $id := sha256sum (printf "%s/%s" $.Release.Namespace $pod) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $pod }}
  labels:
    {{- include "remit.labels" $ | nindent 4 }}
spec:
  secretName: {{ $pod }}-tls
  issuerRef:
    {{- toYaml $.Values.certManager.issuerRef | nindent 4 }}
  commonName: {{ $pod }}
  {{- $names := list "localhost" }}
  {{- $addresses := list "127.0.0.1" }}
  {{- range include "remit.hosts" (dict "root" $ "namespace" $.Release.Namespace "pod" $pod) | fromJsonArray }}
  {{- if regexMatch "^[0-9.]+$|:" . }}{{ $addresses = append $addresses . }}{{ else }}{{ $names = append $names . }}{{ end }}
  {{- end }}
  dnsNames:
    {{- toYaml $names | nindent 4 }}
  ipAddresses:
    {{- toYaml $addresses | nindent 4 }}
  # The node ID. It is stable, so that a node with a new volume replaces its former self.
  uris: ["remit://node/{{ substr 0 8 $id }}-{{ substr 8 12 $id }}-8{{ substr 13 16 $id }}-8{{ substr 17 20 $id }}-{{ substr 20 32 $id }}"]
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
{{- end }}
{{- end }}
{{- end }}
