{{- $p := include "holdfast.plan" . | fromYaml }}
# Where clients begin: any broker tells them about all of them. With full disks or without a
# controller none is ready, and consumers and the operator still have to get in.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "holdfast.name" . }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "holdfast.selector" . | nindent 4 }}
  ports:
    {{- range $p.listeners }}
    - name: tcp-{{ .portName }}
      port: {{ .port }}
      targetPort: {{ .portName }}
    {{- end }}
    {{- if $p.schemaRegistry.enabled }}
    - name: {{ $p.schemasScheme }}-schemas
      port: 8081
      targetPort: schemas
    {{- end }}
---
# The name of each broker. Brokers need each other before they are ready, and clients read
# and write at the one that leads.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "holdfast.brokers" . }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
    app.kubernetes.io/component: brokers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "holdfast.selector" . | nindent 4 }}
  ports:
    {{- range $p.listeners }}
    - name: tcp-{{ .portName }}
      port: {{ .port }}
      targetPort: {{ .portName }}
    {{- end }}
    - name: {{ ternary "https" "http" $p.adminTLS }}-admin
      port: 9644
      targetPort: admin
    {{- if $p.schemaRegistry.enabled }}
    - name: {{ $p.schemasScheme }}-schemas
      port: 8081
      targetPort: schemas
    {{- end }}
