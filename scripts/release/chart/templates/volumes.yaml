{{- /*
Deletes the volumes of the nodes that leave.yaml has removed: a node that has left cannot start on its volume again.

The StatefulSet's whenScaled: Delete must not do this. It would stay in the revision, come back with helm rollback, and apply to every later
scale-down. A hook runs once, and only after the nodes have left.

Helm deletes the object with a hook's name before it creates the hook, and the hook itself afterwards. So this needs neither a service
account nor an image with kubectl. The claim that exists in between matches no volume, so nothing is provisioned for it.
*/}}
{{- range include "remit.leaving" . | fromJsonArray }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ . }}
  labels:
    {{- include "remit.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: ""
  selector:
    matchLabels: {app.kubernetes.io/name: remit-no-volume}
  resources:
    requests: {storage: {{ $.Values.storage.size }}}
{{- end }}
