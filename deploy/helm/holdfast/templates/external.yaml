{{- $p := include "holdfast.plan" . | fromYaml }}
{{- if $p.external.enabled }}
{{- $name := include "holdfast.name" . }}
{{- /* -1 is the Service where clients begin. */}}
{{- range $i := untilStep -1 (int .Values.replicas) 1 }}
{{- $host := ternary $name (printf "%s-%d" $name $i) (lt $i 0) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $host }}-external
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
  annotations:
    {{- /* ExternalDNS reads the first key from version 0.22 on, and the second before. A user's value for one counts for both. */}}
    {{- $keys := list "external-dns.kubernetes.io/hostname" "external-dns.alpha.kubernetes.io/hostname" }}
    {{- $hostname := printf "%s.%s" $host $p.external.domain }}
    {{- range $keys }}{{ $hostname = get ($p.external.annotations | default dict) . | default $hostname }}{{ end }}
    {{- $dns := dict (first $keys) $hostname (last $keys) $hostname }}
    {{- merge dict ($p.external.annotations | default dict) $dns | toYaml | nindent 4 }}
spec:
  type: {{ $p.external.type }}
  {{- if and $p.external.sourceRanges (eq $p.external.type "LoadBalancer") }}
  loadBalancerSourceRanges:
    {{- toYaml $p.external.sourceRanges | nindent 4 }}
  {{- end }}
  # A broker may lead partitions before it is ready, and serves reads while its disk is full.
  publishNotReadyAddresses: true
  selector:
    {{- include "holdfast.selector" $ | nindent 4 }}
    {{- if ge $i 0 }}
    statefulset.kubernetes.io/pod-name: {{ $host }}
    {{- end }}
  ports:
    - name: tcp-kafka
      port: 9094
      targetPort: kafka-external
      {{- if eq $p.external.type "NodePort" }}
      nodePort: {{ add $p.external.firstNodePort 1 $i }}
      {{- end }}
{{- end }}
{{- end }}
