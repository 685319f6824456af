{{- $p := include "holdfast.plan" . | fromYaml }}
{{- $name := include "holdfast.name" . }}
{{- $to := int .Values.replicas }}
{{- $downFrom := int $p.scaleDown.from }}
{{- $upFrom := int $p.scaleUp.from }}
{{- $readmit := "pre-upgrade" }}
{{- $upgradeID := "" }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $upgradeID = printf "%s-%v" .metadata.uid $.Release.Revision }}
{{- $canConnect := lookup "v1" "ConfigMap" $.Release.Namespace $name | dig "data" "admin.properties" "" }}
{{- if not (and $canConnect (dig "status" "readyReplicas" 0 .)) }}{{ $readmit = "post-upgrade" }}{{ end }}
{{- $have := int .spec.replicas }}
{{- if ne $have $to }}
{{- /* While no pod has reached a node, there are no writes to stop, and nobody could answer the job. */}}
{{- range $i := until $have }}
{{- if lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name $i) | dig "status" "containerStatuses" list }}
{{- if lt $have $to }}
{{- $upFrom = $have }}
{{- else if $canConnect }}
{{- $downFrom = max $downFrom $have | int }}
{{- else }}
{{- fail (printf "the release has an older chart, which cannot take brokers away safely: upgrade with replicas=%d first, and lower it afterwards" $have) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- $jobs := list }}
{{- /* Pods that have never started are no brokers, hence --ignore-unknown. */}}
{{- if gt $downFrom $to }}
{{- $args := concat (list "decommission") (untilStep $to $downFrom 1) (list "--yes" "--ignore-unknown" (printf "--wait=%dm" (int $p.scaleDown.waitMinutes))) }}
{{- $jobs = append $jobs (dict "name" "decommission" "way" "down" "hook" "pre-upgrade" "args" $args) }}
{{- $jobs = append $jobs (dict "name" "unregister" "way" "down" "hook" "post-upgrade" "args" (append $args "--unregister")) }}
{{- end }}
{{- /*
A pod on the volume of a decommissioned broker cannot start until the job "readmit" has run, and `helm upgrade --wait`
runs post-upgrade hooks only when all pods are ready. The job therefore runs first, unless no broker is ready: such a
cluster may need the new brokers before it can answer.
*/}}
{{- $addsBrokers := and (gt $upFrom 0) (lt $upFrom $to) }}
{{- if $addsBrokers }}
{{- $args := concat (list "decommission") (untilStep $upFrom $to 1) (list "--cancel" "--ignore-unknown") }}
{{- $jobs = append $jobs (dict "name" "readmit" "way" "up" "hook" $readmit "args" $args "retries" 4) }}
{{- end }}
{{- /*
The job "balance" runs last, after the job "apply". If a later job failed, a rollback would stop the new brokers with the
replicas that they have received.

An upgrade that fails before that job has still changed the StatefulSet, so the next upgrade sees no new brokers. It
balances anyway if the two ConfigMaps below differ. Helm writes the first with the StatefulSet, and the second, a hook,
just before the job.
*/}}
{{- $due := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-balance-due") | dig "data" "upgrade" "" }}
{{- $begun := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-balance-begun") | dig "data" "upgrade" "" }}
{{- if and $p.scaleUp.balance (or $addsBrokers (and $upgradeID $due (ne $due $begun))) }}
{{- $args := list "balance" "--yes" "--detach" "--if-possible" (printf "--expect=%d" $to) (printf "--wait=%dm" (int $p.scaleUp.waitMinutes)) }}
{{- $jobs = append $jobs (dict "name" "balance" "way" "up" "hook" "post-upgrade" "weight" 20 "args" $args "retries" 4 "stays" true) }}
{{- if $upgradeID }}
{{- range list "due" "begun" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-balance-{{ . }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
  {{- if eq . "begun" }}
  annotations:
    helm.sh/hook: post-upgrade
    helm.sh/hook-weight: "19"
    helm.sh/hook-delete-policy: before-hook-creation
  {{- end }}
data:
  upgrade: {{ $upgradeID | quote }}
{{- end }}
{{- end }}
{{- end }}
{{- range $index, $job := $jobs }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $job.name }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $job.hook }}
    helm.sh/hook-weight: {{ $job.weight | default $index | quote }}
    helm.sh/hook-delete-policy: before-hook-creation{{ if not $job.stays }},hook-succeeded{{ end }}
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: {{ $job.retries | default 0 }}
  {{- if $job.stays }}
  # Its log has the plan, or says why no balance has begun.
  ttlSecondsAfterFinished: 86400
  {{- end }}
  template:
    {{- include "holdfast.jobMetadata" (dict "root" $ "name" (print "holdfast-scale-" $job.way)) | nindent 4 }}
    spec:
      restartPolicy: Never
      {{- include "holdfast.pod" $ | nindent 6 }}
      containers:
        - name: holdfast
          {{- include "holdfast.image" $ | nindent 10 }}
          args:
            - cluster
            {{- range $job.args }}
            - {{ . | quote }}
            {{- end }}
            - --command-config=/etc/holdfast/settings/admin.properties
          {{- include "holdfast.jobContainer" $ | nindent 10 }}
          volumeMounts:
            - name: client
              mountPath: /etc/holdfast
              readOnly: true
      volumes:
        # A pre-upgrade job runs before the upgrade changes this ConfigMap, so the job connects as the cluster is then.
        {{- include "holdfast.clientVolume" $ | nindent 8 }}
{{- end }}
