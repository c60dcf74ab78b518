{{/* Rejects steps of a recovery that could leave two clusters behind one Service, or an empty one. */}}
{{- $name := include "remit.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $recovery := .Values.recovery | default dict }}
{{- $recorded := include "remit.recovery" . | fromJson }}
{{- $voters := list }}
{{- range until (int .Values.replicas) }}{{ $voters = append $voters (printf "%s-%d" $name .) }}{{ end }}

{{- with $from := $recovery.from }}
{{- if not $recovery.enabled }}
{{- fail (printf "recovery.from is %s, but recovery.enabled is false. To end a recovery, use --set recovery.enabled=false,recovery.from=" $from) }}
{{- else if not (has $from $voters) }}
{{- fail (printf "invalid recovery.from %q: expected one of %s" $from (join ", " $voters)) }}
{{- end }}
{{- /* Even an empty list shows that lookup works. */}}
{{- with $pods := lookup "v1" "Pod" $namespace "" }}
{{- if not $recorded }}
{{- fail (printf "cannot recover from %s before the nodes are stopped: first upgrade with --set recovery.enabled=true,recovery.from= or, if the cluster is already recovered, with --set recovery.enabled=false,recovery.from=" $from) }}
{{- else if not (hasKey (include "remit.claims" $ | fromJson) $from) }}
{{- fail (printf "cannot recover from %s, because the volume data-%s is deleted: choose another node" $from $from) }}
{{- end }}
{{- with lookup "batch/v1" "Job" $namespace (printf "%s-recover" $name) }}
{{- if not (or .status.succeeded .status.failed) }}
{{- fail (printf "Job %s is still running: wait for it, and repeat this upgrade. If its pod cannot start, run: kubectl delete job %s -n %s" .metadata.name .metadata.name $namespace) }}
{{- end }}
{{- end }}
{{- range $pods.items }}
{{- if eq (get .spec "subdomain") (printf "%s-nodes" $name) }}
{{- fail (printf "cannot recover while pod %s exists: wait until it is gone. If its machine is unreachable, shut that down, then run: kubectl delete pod %s -n %s --force" .metadata.name .metadata.name $namespace) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Replacing the Job would lose the only evidence that this volume must not start beside the others. */}}
{{- with include "remit.unrecordedRecovery" . }}
{{- if ne . ($recovery.from | default "") }}
{{- fail (printf "an interrupted upgrade has recovered the volume of %s: first complete it with --set recovery.enabled=true,recovery.from=%s. If you have deleted that volume, delete the Job %s-recover instead" . . $name) }}
{{- end }}
{{- end }}

{{- $starts := and $recorded (not $recovery.enabled) }}
{{- if $starts }}
{{- if lookup "batch/v1" "Job" $namespace (printf "%s-recover" $name) }}
{{- fail (printf "the recovery has failed or was interrupted: see kubectl logs job/%s-recover -n %s, and upgrade with recovery.from again. If it has not changed the volume, you can instead delete that Job to start without a recovery" $name $namespace) }}
{{- end }}
{{- $claims := include "remit.claims" . | fromJson }}
{{- if and $recorded.from (not (hasKey $claims $recorded.from)) $claims }}
{{- fail (printf "the recovered volume data-%s is deleted: set recovery.from to another node, or delete all volumes and restore a backup" $recorded.from) }}
{{- end }}
{{- $outdated := list }}
{{- range $pod, $uid := $claims }}
{{- if contains $uid $recorded.outdatedClaims }}
{{- $outdated = append $outdated (printf "data-%s" $pod) }}
{{- else if not (has $pod $voters) }}
{{- fail (printf "replicas is %d, so %s would not start on its volume: end the recovery first, and scale down afterwards" (len $voters) $pod) }}
{{- end }}
{{- end }}
{{- with $outdated }}
{{- fail (printf "the cluster was recovered from %s, and the other nodes could form a second cluster on their old volumes. Run: kubectl delete pvc -n %s %s" $recorded.from $namespace (join " " .)) }}
{{- end }}
{{- end }}
