{{- $p := include "holdfast.plan" . | fromYaml }}
{{- if $p.serviceAccount.annotations }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "holdfast.name" . }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    {{- toYaml $p.serviceAccount.annotations | nindent 4 }}
automountServiceAccountToken: false
{{- end }}
