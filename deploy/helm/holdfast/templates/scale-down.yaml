{{- $p := include "holdfast.plan" . | fromYaml }}
{{- $name := include "holdfast.name" . }}
{{- $from := int $p.scaleDown.from }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $have := int .spec.replicas }}
{{- if gt $have (int $.Values.replicas) }}
{{- /* While no pod has reached a node, there are no writes to stop, and nobody could answer the job. */}}
{{- range $i := until $have }}
{{- if lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name $i) | dig "status" "containerStatuses" list }}
{{- $from = max $from $have | int }}
{{- if not (lookup "v1" "ConfigMap" $.Release.Namespace $name | dig "data" "admin.properties" "") }}
{{- fail (printf "the release has an older chart, which cannot take brokers away safely: upgrade with replicas=%d first, and lower it afterwards" $have) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if gt $from (int .Values.replicas) }}
{{- range $job, $hook := dict "decommission" "pre-upgrade" "unregister" "post-upgrade" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $job }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      # Not those of a broker, or services would lead here.
      labels:
        {{- $own := dict "app.kubernetes.io/name" "holdfast-scale-down" "app.kubernetes.io/instance" $.Release.Name }}
        {{- merge $own ($p.scaleDown.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with $p.scaleDown.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      {{- include "holdfast.pod" $ | nindent 6 }}
      containers:
        - name: holdfast
          {{- include "holdfast.image" $ | nindent 10 }}
          args:
            - cluster
            - decommission
            {{- range untilStep (int $.Values.replicas) $from 1 }}
            - {{ . | quote }}
            {{- end }}
            - --command-config=/etc/holdfast/settings/admin.properties
            - --wait={{ $p.scaleDown.waitMinutes }}m
            {{- if eq $job "unregister" }}
            - --unregister
            {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
            limits:
              memory: 512Mi
          {{- include "holdfast.confined" $ | nindent 10 }}
          volumeMounts:
            - name: client
              mountPath: /etc/holdfast
              readOnly: true
      volumes:
        # The first job runs before the upgrade changes anything, so it connects as the cluster is then.
        - name: client
          projected:
            defaultMode: 0440
            sources:
              - configMap:
                  name: {{ $name }}
                  items:
                    - key: admin.properties
                      path: settings/admin.properties
              {{- if and $p.tls.enabled $p.tls.caKey }}
              - secret:
                  name: {{ $p.tlsSecret }}
                  optional: true
                  items:
                    - key: {{ $p.tls.caKey | quote }}
                      path: tls/{{ $p.tls.caKey }}
              {{- end }}
              {{- if $p.auth.enabled }}
              - secret:
                  name: {{ $p.adminSecret }}
                  optional: true
                  items:
                    - key: password
                      path: admin/password
              {{- end }}
{{- end }}
{{- end }}
