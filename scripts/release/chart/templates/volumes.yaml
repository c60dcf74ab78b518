{{- /*
Deletes the volumes of the nodes that leave.yaml has removed: a node that has left cannot start on its volume again.

The StatefulSet's whenScaled: Delete must not do this. It would stay in the revision, come back with helm rollback, and apply to every later
scale-down. A hook runs once, and only after the nodes have left.

Each claim becomes a hook, which Helm deletes when it has run. So this needs neither a service account nor an image with kubectl.
Server-side apply can take over the existing claim. Client-side apply has to delete it first, and wait for that, which Helm 4 only does
with --wait. The claim that it then creates names the old volume, so nothing is provisioned for it.
*/}}
{{- $serverSide := include "remit.serverSide" . }}
{{- range include "remit.leaving" . | fromJsonArray }}
{{- with lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s" .) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .metadata.name }}
  labels:
    {{- include "remit.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: post-upgrade
    helm.sh/hook-delete-policy: {{ if not $serverSide }}before-hook-creation,{{ end }}hook-succeeded,hook-failed
spec:
  {{- toYaml .spec | nindent 2 }}
{{- end }}
{{- end }}
