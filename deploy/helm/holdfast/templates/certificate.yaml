{{- $p := include "holdfast.plan" . | fromYaml }}
{{- if and $p.tls.enabled $p.tls.issuerRef }}
{{- $name := include "holdfast.name" . }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  secretName: {{ $p.tlsSecret }}
  issuerRef:
    {{- toYaml $p.tls.issuerRef | nindent 4 }}
  # Wildcards, so that a new broker needs no new certificate.
  dnsNames:
    - {{ include "holdfast.service" . | quote }}
    - "{{ $name }}.{{ .Release.Namespace }}.svc"
    - "{{ $name }}.{{ .Release.Namespace }}"
    - {{ $name | quote }}
    - "*.{{ include "holdfast.domain" . }}"
    {{- if $p.external.enabled }}
    - "*.{{ $p.external.domain }}"
    {{- end }}
    {{- if $p.console.enabled }}
    - "{{ $name }}-console.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}"
    {{- end }}
{{- end }}
