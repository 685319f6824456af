{{- $p := include "holdfast.plan" . | fromYaml }}
{{- if $p.serviceMonitor.enabled }}
{{- $scheme := ternary "https" "http" $p.adminTLS }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "holdfast.name" . }}
  labels:
    {{- merge dict ($p.serviceMonitor.labels | default dict) (include "holdfast.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "holdfast.selector" . | nindent 6 }}
      app.kubernetes.io/component: brokers
  endpoints:
    - port: {{ $scheme }}-admin
      scheme: {{ $scheme }}
      interval: {{ $p.serviceMonitor.interval }}
      # The alerts take one job for each cluster, whose name begins with holdfast.
      relabelings:
        - action: replace
          targetLabel: job
          replacement: holdfast/{{ .Release.Namespace }}/{{ .Release.Name }}
      {{- if $p.adminTLS }}
      tlsConfig:
        serverName: {{ include "holdfast.service" . }}
        {{- with $p.tls.caKey }}
        ca:
          secret:
            name: {{ $p.tlsSecret }}
            key: {{ . | quote }}
        {{- end }}
      {{- end }}
      {{- with $p.serviceMonitor.loginSecret }}
      basicAuth:
        username:
          name: {{ . | quote }}
          key: username
        password:
          name: {{ . | quote }}
          key: password
      {{- end }}
{{- end }}
