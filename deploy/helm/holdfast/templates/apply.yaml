{{- /* After each installation and upgrade, a job applies the topics and users of the values. It deletes nothing. */}}
{{- $p := include "holdfast.plan" . | fromYaml }}
{{- $apply := .Values.apply | default dict }}
{{- $commands := dict }}
{{- if $apply.topics }}{{ $_ := set $commands "topics" (list "topic" "apply" "--keep-records") }}{{ end }}
{{- if $apply.users }}{{ $_ := set $commands "users" (list "user" "apply") }}{{ end }}
{{- range $kind, $_ := $commands }}
{{- include "holdfast.checkUnchanged" (dict "path" (print "apply." $kind) "value" (get $apply $kind)) }}
{{- end }}
{{- range $apply.users }}
{{- if not $p.auth.enabled }}{{ fail "only an administrator can create apply.users: set auth.enabled=true" }}{{ end }}
{{- if or (hasKey . "password") (hasKey . "password_env") (and .password_file (not $apply.passwordSecret)) }}
{{- fail (printf "the password of user %v must come from a Secret: set apply.passwordSecret, and password_file to one of its keys" .name) }}
{{- end }}
{{- end }}
{{- if $commands }}
{{- $name := printf "%s-apply" (include "holdfast.name" .) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
data:
  {{- range $kind, $_ := $commands }}
  {{ $kind }}.json: {{ pick $apply $kind | toPrettyJson | quote }}
  {{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    # It runs after "unregister", which its failure must not prevent, and before "balance".
    helm.sh/hook-weight: "10"
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  # Without `helm --wait`, the brokers may still be starting. Kubernetes spreads these attempts over about three minutes.
  backoffLimit: 4
  # Its log says what has changed.
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "holdfast.jobMetadata" (dict "root" . "name" "holdfast-apply") | nindent 4 }}
    spec:
      restartPolicy: Never
      {{- include "holdfast.pod" . | nindent 6 }}
      containers:
        {{- range $kind, $command := $commands }}
        - name: {{ $kind }}
          {{- include "holdfast.image" $ | nindent 10 }}
          args:
            {{- toYaml $command | nindent 12 }}
            - --file=/etc/holdfast-apply/{{ $kind }}.json
            - --command-config=/etc/holdfast/settings/admin.properties
          {{- include "holdfast.jobContainer" $ | nindent 10 }}
          volumeMounts:
            - name: client
              mountPath: /etc/holdfast
              readOnly: true
            - name: files
              mountPath: /etc/holdfast-apply
              readOnly: true
        {{- end }}
      volumes:
        {{- include "holdfast.clientVolume" . | nindent 8 }}
        # The passwords are beside the files, because password_file is relative to them.
        - name: files
          projected:
            defaultMode: 0440
            sources:
              - configMap:
                  name: {{ $name }}
              {{- with $apply.passwordSecret }}
              - secret:
                  name: {{ . | quote }}
              {{- end }}
{{- end }}
