{{- $p := include "holdfast.plan" . | fromYaml }}
{{- if and $p.auth.enabled (not $p.auth.existingSecret) }}
{{- $old := lookup "v1" "Secret" .Release.Namespace $p.adminSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $p.adminSecret }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
type: Opaque
# Brokers read the password when they start: they would disagree about another one.
immutable: true
data:
  password: {{ if $old }}{{ $old.data.password }}{{ else }}{{ randAlphaNum 40 | b64enc }}{{ end }}
{{- end }}
