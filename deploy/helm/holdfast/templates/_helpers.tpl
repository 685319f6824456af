{{- define "holdfast.name" -}}
{{- $name := printf "%s-%s" .Release.Name .Chart.Name }}
{{- if contains .Chart.Name .Release.Name }}{{ $name = .Release.Name }}{{ end }}
{{- $name | trunc 40 | trimSuffix "-" }}
{{- end }}

{{/* The service that gives every pod a name. */}}
{{- define "holdfast.brokers" -}}
{{ include "holdfast.name" . }}-brokers
{{- end }}

{{- define "holdfast.domain" -}}
{{ include "holdfast.brokers" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Where clients begin. */}}
{{- define "holdfast.service" -}}
{{ include "holdfast.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "holdfast.image" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{- define "holdfast.secret" -}}
{{ .Values.secret.existing | default (printf "%s-secret" (include "holdfast.name" .)) }}
{{- end }}

{{- define "holdfast.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "holdfast.labels" -}}
{{ include "holdfast.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* What the pods of brokers and of jobs have in common. */}}
{{- define "holdfast.pod" -}}
automountServiceAccountToken: false
# Variables for services would be taken for settings.
enableServiceLinks: false
{{- $context := dict "runAsNonRoot" true "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 }}
{{- $context = merge $context (dict "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault")) }}
{{- range $key, $value := .Values.podSecurityContext }}{{ $_ := set $context $key $value }}{{ end }}
securityContext:
  {{- toYaml $context | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "holdfast.confined" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop:
      - ALL
{{- end }}

{{/* The metadata of a job's pod. "root" is the chart's context. The label with "name" keeps the Services from routing to the pod. */}}
{{- define "holdfast.jobMetadata" -}}
{{- $p := include "holdfast.plan" .root | fromYaml -}}
metadata:
  labels:
    {{- $own := dict "app.kubernetes.io/name" .name "app.kubernetes.io/instance" .root.Release.Name }}
    {{- merge $own ($p.scaleDown.podLabels | default dict) | toYaml | nindent 4 }}
  {{- with $p.scaleDown.podAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{/* What the containers of all jobs have in common. */}}
{{- define "holdfast.jobContainer" -}}
terminationMessagePolicy: FallbackToLogsOnError
resources:
  requests:
    cpu: 50m
    memory: 64Mi
  limits:
    memory: 512Mi
{{- include "holdfast.confined" . | nindent 0 }}
{{- end }}

{{/* The volume with which a job logs in as the administrator. The job mounts it at /etc/holdfast. */}}
{{- define "holdfast.clientVolume" -}}
{{- $p := include "holdfast.plan" . | fromYaml -}}
- name: client
  projected:
    defaultMode: 0440
    sources:
      - configMap:
          name: {{ include "holdfast.name" . }}
          # Argo CD also runs pre-upgrade jobs before the first installation.
          optional: true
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

{{/*
Refuses what Helm may have changed in "value", a part of apply at "path". Helm reads the name 00123 as 83 and the name no as
false, and rounds numbers from 2^53 on.
*/}}
{{- define "holdfast.checkUnchanged" -}}
{{- if kindIs "map" .value }}
{{- range $key, $value := .value }}{{ include "holdfast.checkUnchanged" (dict "path" (print $.path "." $key) "value" $value) }}{{ end }}
{{- else if kindIs "slice" .value }}
{{- range $i, $value := .value }}{{ include "holdfast.checkUnchanged" (dict "path" (printf "%s[%d]" $.path $i) "value" $value) }}{{ end }}
{{- else if not (or (kindIs "string" .value) (kindIs "invalid" .value)) }}
{{- if regexMatch `^apply\.\w+\[\d+\]\.(name|topic|password_file|acls.*\.(topic|group|transactional_id|subject)(\[\d+\])?)$` .path }}
{{- fail (printf "%s is a name, but Helm has read it as %s: put it in quotes, or use --set-string" .path (toJson .value)) }}
{{- else if and (kindIs "float64" .value) (ge (maxf .value (mulf .value -1)) 9007199254740992.0) }}
{{- fail (printf "Helm rounds numbers as large as %s: put it in quotes, or use --set-string" .path) }}
{{- end }}
{{- end }}
{{- end }}
