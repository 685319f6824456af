{{- $p := include "holdfast.plan" . | fromYaml }}
{{- $name := include "holdfast.name" . }}
{{- if $p.console.enabled }}
# One broker, because each keeps its own sessions. Any broker shows the whole cluster.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-console
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "holdfast.selector" . | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-0
  ports:
    - name: https
      appProtocol: https
      port: 443
      targetPort: admin
{{- end }}
{{- if $p.console.ingress.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}-console
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  {{- with $p.console.ingress.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with $p.console.ingress.className }}
  ingressClassName: {{ . | quote }}
  {{- end }}
  tls:
    - hosts:
        - {{ $p.console.host | quote }}
      {{- with $p.console.ingress.tlsSecret }}
      secretName: {{ . | quote }}
      {{- end }}
  rules:
    - host: {{ $p.console.host | quote }}
      http:
        paths:
          - path: {{ get (.Values.settings | default dict) "admin.console.path" | default "/" | quote }}
            pathType: Prefix
            backend:
              service:
                name: {{ $name }}-console
                port:
                  name: https
{{- end }}
