{{- include "holdfast.check" . }}
{{- $p := include "holdfast.plan" . | fromYaml }}
{{- $all := list }}
{{- range $i := until (int .Values.replicas) }}
{{- $all = append $all (printf "%s-%d.%s:%v" (include "holdfast.name" $) $i (include "holdfast.domain" $) $p.port) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "holdfast.name" . }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
data:
  server.properties: |
    # From the settings of the chart. What the pods say themselves outranks it.
    {{- include "holdfast.properties" . | trim | nindent 4 }}
    # Read at a start. Brokers that run hear of new ones from the cluster.
    bootstrap={{ join "," $all }}
  admin.properties: |
    {{- include "holdfast.client" . | trim | nindent 4 }}
  {{- if and $p.external.enabled (eq $p.external.type "NodePort") }}
  {{- range $i := until (int .Values.replicas) }}
  node-port-{{ $i }}: {{ add $p.external.firstNodePort 1 $i | quote }}
  {{- end }}
  {{- end }}
