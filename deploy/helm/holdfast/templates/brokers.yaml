{{- $p := include "holdfast.plan" . | fromYaml }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "holdfast.name" . }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "holdfast.brokers" . }}
  replicas: {{ .Values.replicas }}
  # Brokers found a cluster together, and one alone has no majority: they start side by side.
  # Updates go on one after the other all the same.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "holdfast.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- $labels := .Values.podLabels | default dict }}
        {{- if and $p.inAzure (eq $p.bucketKeys "role") }}
        {{- $labels = merge (dict "azure.workload.identity/use" "true") $labels }}
        {{- end }}
        {{- with $labels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- include "holdfast.selector" . | nindent 8 }}
      annotations:
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        checksum/settings: {{ include "holdfast.properties" . | sha256sum }}
        {{- with $p.serviceAccount.annotations }}
        # A pod gets its role when it is made.
        checksum/role: {{ toYaml . | sha256sum }}
        {{- end }}
        {{- if and $p.external.enabled (eq $p.external.type "NodePort") }}
        holdfast/first-node-port: {{ $p.external.firstNodePort | quote }}
        {{- end }}
    spec:
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- include "holdfast.pod" . | nindent 6 }}
      {{- if or $p.serviceAccount.existing $p.serviceAccount.annotations }}
      serviceAccountName: {{ $p.serviceAccount.existing | default (include "holdfast.name" .) | quote }}
      {{- end }}
      {{- if eq .Values.sameNode "DoNotSchedule" }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "holdfast.selector" . | nindent 18 }}
      {{- else if eq .Values.sameNode "Allow" }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "holdfast.selector" . | nindent 20 }}
      {{- end }}
      topologySpreadConstraints:
        {{- if eq .Values.sameNode "ScheduleAnyway" }}
        # No node gets a second broker while another has none. As a mere preference this would be
        # outweighed by a large node, and ignored on nodes without a zone.
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              {{- include "holdfast.selector" . | nindent 14 }}
        {{- end }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "holdfast.selector" . | nindent 14 }}
      containers:
        - name: holdfast
          {{- include "holdfast.image" . | nindent 10 }}
          # Nothing in a pod depends on replicas: a change of it would restart every broker.
          args:
            - server
            - --config=/etc/holdfast/settings/server.properties
            - --node-id=$(POD_INDEX)
            - --data-dir=/var/lib/holdfast
            {{- $listeners := list }}
            {{- $advertised := list }}
            {{- range $p.listeners }}
            {{- $listeners = append $listeners (printf "%s://:%v" .name .port) }}
            {{- $advertised = append $advertised (printf "%s://$(POD_NAME).%s:%v" .name (include "holdfast.domain" $) .port) }}
            {{- end }}
            {{- if $p.external.enabled }}
            {{- $port := ternary "${chart:/etc/holdfast/settings:node-port-$(POD_INDEX)}" "9094" (eq $p.external.type "NodePort") }}
            {{- $listeners = append $listeners "EXTERNAL://:9094" }}
            {{- $advertised = append $advertised (printf "EXTERNAL://$(POD_NAME).%s:%s" $p.external.domain $port) }}
            {{- end }}
            - --listeners={{ join "," $listeners }}
            - --advertised-listeners={{ join "," $advertised }}
            - --admin-listen={{ if $p.adminTLS }}https://{{ end }}:9644
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_INDEX
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            # Read by the broker, and by the commands that manage users in the pod.
            - name: HOLDFAST_BROKER_SECRET_FILE
              value: /etc/holdfast/secret/broker.secret
            {{- if not $p.plaintext.enabled }}
            - name: HOLDFAST_BROKERS
              value: $(POD_NAME).{{ include "holdfast.domain" . }}:{{ $p.port }}
            {{- end }}
            {{- if $p.racks.fromZones }}
            - name: HOLDFAST_BROKER_RACK
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['{{ $p.racks.podLabel | default "topology.kubernetes.io/zone" }}']
            {{- end }}
            {{- if and $p.inAzure (eq $p.bucketKeys "variables") }}
            - name: HOLDFAST_ARCHIVE_AZURE_ACCOUNT_KEY
              valueFrom:
                secretKeyRef:
                  name: {{ $p.archive.existingSecret | quote }}
                  key: AZURE_STORAGE_KEY
            {{- else if eq $p.bucketKeys "variables" }}
            {{- range list "ACCESS_KEY_ID" "SECRET_ACCESS_KEY" }}
            - name: HOLDFAST_ARCHIVE_S3_{{ . }}
              valueFrom:
                secretKeyRef:
                  name: {{ $p.archive.existingSecret | quote }}
                  key: AWS_{{ . }}
            {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            {{- range $p.listeners }}
            - name: {{ .portName }}
              containerPort: {{ .port }}
            {{- end }}
            {{- if $p.external.enabled }}
            - name: kafka-external
              containerPort: 9094
            {{- end }}
            - name: admin
              containerPort: 9644
            {{- if $p.schemaRegistry.enabled }}
            - name: schemas
              containerPort: 8081
            {{- end }}
          startupProbe:
            httpGet:
              path: /livez
              port: admin
              scheme: {{ ternary "HTTPS" "HTTP" $p.adminTLS }}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: {{ mul .Values.startMinutes 12 }}
          livenessProbe:
            httpGet:
              path: /livez
              port: admin
              scheme: {{ ternary "HTTPS" "HTTP" $p.adminTLS }}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: admin
              scheme: {{ ternary "HTTPS" "HTTP" $p.adminTLS }}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          {{- with .Values.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- include "holdfast.confined" . | nindent 10 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/holdfast
            - name: settings
              mountPath: /etc/holdfast/settings
              readOnly: true
            - name: secret
              mountPath: /etc/holdfast/secret
              readOnly: true
            {{- if $p.tls.enabled }}
            - name: tls
              mountPath: /etc/holdfast/tls
              readOnly: true
            {{- end }}
            {{- if $p.auth.enabled }}
            - name: admin
              mountPath: /etc/holdfast/admin
              readOnly: true
            {{- end }}
            {{- if $p.archive.volume }}
            - name: archive
              mountPath: {{ $p.archive.url | quote }}
            {{- end }}
            {{- if eq $p.bucketKeys "file" }}
            - name: archive-keys
              mountPath: /etc/holdfast/archive-keys
              readOnly: true
            {{- end }}
            {{- if $p.archive.caSecret }}
            - name: archive-ca
              mountPath: /etc/holdfast/archive-ca
              readOnly: true
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: settings
          configMap:
            name: {{ include "holdfast.name" . }}
        - name: secret
          secret:
            secretName: {{ include "holdfast.secret" . }}
            defaultMode: 0440
        {{- if $p.tls.enabled }}
        - name: tls
          secret:
            secretName: {{ $p.tlsSecret }}
            defaultMode: 0440
        {{- end }}
        {{- if $p.auth.enabled }}
        - name: admin
          secret:
            secretName: {{ $p.adminSecret }}
            defaultMode: 0440
        {{- end }}
        {{- with $p.archive.volume }}
        - name: archive
          {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- if eq $p.bucketKeys "file" }}
        - name: archive-keys
          secret:
            secretName: {{ $p.archive.existingSecret | quote }}
            defaultMode: 0440
        {{- end }}
        {{- with $p.archive.caSecret }}
        - name: archive-ca
          secret:
            secretName: {{ . | quote }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
