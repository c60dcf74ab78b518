{{- $name := include "remit.name" . }}
{{- $readName := include "remit.readName" . }}
{{- $stopped := (.Values.recovery).enabled }}
{{- $readCount := include "remit.readCount" . }}
{{- $gossipKey := ternary "/etc/remit/secret/gossip-key" "/etc/remit/gossip-secret/gossip-key" (empty .Values.gossipKeySecret) }}
{{- range $set := compact (list $name $readName) }}
{{- $read := eq $set $readName }}
{{- /* Deleted, because scaling it to zero would conflict with its autoscaler. */}}
{{- if and $read $stopped }}{{ continue }}{{ end }}
{{- with $ }}
{{- $backup := and (not $read) .Values.backup | default dict }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $set }}
  labels:
    {{- include "remit.labels" . | nindent 4 }}
  {{- if and $read $readCount }}
  annotations:
    remit.io/replicas-in-manifest: "true"
  {{- end }}
spec:
  {{- if $stopped }}
  replicas: 0
  {{- else if not $read }}
  replicas: {{ int .Values.replicas }}
  {{- else if $readCount }}
  replicas: {{ $readCount }}
  {{- end }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel # a new cluster needs all nodes to bootstrap
  selector:
    matchLabels:
      {{- include "remit.selector" . | nindent 6 }}
  {{- if $read }}
      remit.io/read-replica: "true"
  {{- else }}
  {{- /* Never Delete: a cluster that is scaled to 0 needs all its volumes. volumes.yaml deletes those of nodes that have left. */}}
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size | quote }}}
  {{- end }}
  template:
    metadata:
      labels:
        {{- include "remit.selector" . | nindent 8 }}
        {{- if $read }}
        remit.io/read-replica: "true"
        {{- end }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with and (not $read) (include "remit.serviceAccount" .) }}
      serviceAccountName: {{ . | quote }}
      {{- /* The API server would fill in this alias, and restore the name from it when an upgrade or a rollback removes the account. */}}
      serviceAccount: {{ . | quote }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false # they would set variables such as REMIT_PORT
      terminationGracePeriodSeconds: {{ add 57 (include "remit.drain" .) }} # a node needs ten seconds after --drain
      securityContext:
        {{- include "remit.podSecurity" . | nindent 8 }}
      containers:
        - name: remit
          image: {{ include "remit.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve]
          {{- with $backup.credentialsSecret }}
          envFrom:
            - secretRef: {name: {{ . | quote }}}
          {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - {name: REMIT_NODE_NAME, value: $(POD_NAME)}
            # Not the DNS name, which can still resolve to the previous pod's address.
            - {name: REMIT_ADVERTISE_ADDR, value: $(POD_IP)}
            - {name: REMIT_JOIN, value: "{{ $name }}-nodes.$(POD_NAMESPACE).{{ include "remit.svc" . }}:7603"}
            {{- if not $read }}
            - name: REMIT_BOOTSTRAP_EXPECT
              valueFrom: {configMapKeyRef: {name: {{ $name }}-start, key: bootstrap-expect}}
            {{- end }}
            - {name: REMIT_DATA_DIR, value: /var/lib/remit/data}
            - {name: REMIT_HTTP_ADDR, value: ":7600"}
            - {name: REMIT_GRPC_ADDR, value: ":7601"}
            - {name: REMIT_RAFT_ADDR, value: ":7602"}
            - {name: REMIT_GOSSIP_ADDR, value: ":7603"}
            - {name: REMIT_METRICS_ADDR, value: ":7604"}
            {{- if not $read }}
            - {name: REMIT_ROOT_KEY_FILE, value: /etc/remit/secret/root-key}
            {{- end }}
            - {name: REMIT_GOSSIP_KEY_FILE, value: {{ $gossipKey }}}
            {{- if $readName }}
            # The same pods need both keys, so a second secret would protect nothing.
            - {name: REMIT_REPLICA_KEY_FILE, value: {{ $gossipKey }}}
            {{- end }}
            {{- if $read }}
            - {name: REMIT_DISPOSABLE, value: "true"}
            {{- else }}
            - {name: REMIT_JOIN_KEY_FILE, value: /etc/remit/secret/root-key}
            - {name: REMIT_KEY_FILE, value: /etc/remit/secret/root-key} # for kubectl exec … remit members
            {{- end }}
            - {name: REMIT_TLS_CA, value: {{ include "remit.authority" . }}}
            {{- if .Values.certManager.issuerRef }}
            - {name: REMIT_TLS_CERT, value: /etc/remit/tls/$(POD_NAME)/tls.crt}
            - {name: REMIT_TLS_KEY, value: /etc/remit/tls/$(POD_NAME)/tls.key}
            {{- else }}
            - {name: REMIT_TLS_CA_KEY, value: /etc/remit/secret/ca-key.pem}
            - {name: REMIT_TLS_HOSTS, value: {{ include "remit.hosts" (dict "root" . "namespace" "$(POD_NAMESPACE)" "pod" "$(POD_NAME)") | fromJsonArray | join "," | quote }}}
            {{- end }}
            {{- if or $backup.url $backup.volume }}
            - {name: REMIT_BACKUP_URL, value: {{ $backup.url | default "/var/backups/remit" | quote }}}
            - {name: REMIT_BACKUP_PUBLIC_KEY, value: {{ join "," $backup.publicKeys | quote }}}
            {{- with $backup.retention }}
            - {name: REMIT_BACKUP_RETENTION, value: {{ . | quote }}}
            {{- end }}
            {{- end }}
            {{- range $flag, $value := .Values.settings }}
            {{- if and $read (hasPrefix "backup-" $flag) }}{{ continue }}{{ end }}
            {{- if and $readName (eq $flag "max-connection-age") (eq (toString $value) "10m") }}{{ $value = "45s" }}{{ end }}
            {{- if kindIs "slice" $value }}{{ $value = join "," $value }}{{ end }}
            {{- if kindIs "float64" $value }}{{ $value = toJson $value }}{{ end }}
            - {name: REMIT_{{ $flag | replace "-" "_" | upper }}, value: {{ toString $value | quote }}}
            {{- end }}
          ports:
            - {name: http, containerPort: 7600}
            - {name: grpc, containerPort: 7601}
            - {name: raft, containerPort: 7602}
            - {name: gossip, containerPort: 7603}
            - {name: gossip-udp, containerPort: 7603, protocol: UDP}
            - {name: metrics, containerPort: 7604}
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 1
            timeoutSeconds: 3
            failureThreshold: 1
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- include "remit.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/remit}
            - {name: secret, mountPath: /etc/remit/secret, readOnly: true}
            {{- if .Values.gossipKeySecret }}
            - {name: remit-gossip-key, mountPath: /etc/remit/gossip-secret, readOnly: true}
            {{- end }}
            {{- if .Values.certManager.issuerRef }}
            - {name: tls, mountPath: /etc/remit/tls, readOnly: true}
            {{- end }}
            - {name: tmp, mountPath: /tmp}
            {{- if $backup.volume }}
            - {name: remit-backup, mountPath: /var/backups/remit}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: secret
          secret:
            secretName: {{ include "remit.secret" . | quote }}
            defaultMode: 0440
        {{- if $read }}
            items: # not the root key
              - {key: gossip-key, path: gossip-key}
              {{- if not .Values.certManager.issuerRef }}
              - {key: ca.pem, path: ca.pem}
              - {key: ca-key.pem, path: ca-key.pem}
              {{- end }}
        - name: data
          emptyDir: {}
        {{- end }}
        {{- with .Values.gossipKeySecret }}
        - name: remit-gossip-key
          secret:
            secretName: {{ . | quote }}
            defaultMode: 0440
            items: [{key: gossip-key, path: gossip-key}]
        {{- end }}
        {{- if .Values.certManager.issuerRef }}
        # Certificates for every possible node, so that scaling up does not restart pods.
        - name: tls
          projected:
            defaultMode: 0440
            sources:
              {{- range $i := until (include "remit.certified" $read | int) }}
              - secret:
                  name: {{ $set }}-{{ $i }}-tls
                  items:
                    {{- range list "tls.crt" "tls.key" "ca.crt" }}
                    - {key: {{ . }}, path: {{ $set }}-{{ $i }}/{{ . }}}
                    {{- end }}
              {{- end }}
        {{- end }}
        - name: tmp
          emptyDir: {}
        {{- with $backup.volume }}
        - name: remit-backup
          {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            {{- include "remit.kindSelector" (dict "root" $ "read" $read) | nindent 12 }}
        {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $set }}
  labels:
    {{- include "remit.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ if $read }}50%{{ else }}1{{ end }} # read replicas have no quorum, so one that is unready must not protect all others
  unhealthyPodEvictionPolicy: AlwaysAllow # otherwise two unready pods block a drain
  selector:
    {{- include "remit.kindSelector" (dict "root" $ "read" $read) | nindent 4 }}
{{- end }}
{{- end }}
