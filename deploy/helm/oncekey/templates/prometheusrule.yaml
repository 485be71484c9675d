{{- if .Values.prometheusRule.enabled }}
{{- /* The files are symbolic links to deploy/prometheus. `helm package` includes their contents. */}}
{{- $parameters := (.Files.Get "files/parameters.yml" | fromYaml).groups | required "files/parameters.yml is not a rule file; check out the repository with symbolic links" }}
{{- $rules := (.Files.Get "files/rules.yml" | fromYaml).groups }}
{{- $overrides := .Values.prometheusRule.parameters }}
{{- $names := list }}
{{- range (first $parameters).rules }}
  {{- $names = append $names .labels.name }}
  {{- $value := hasKey $overrides .labels.name | ternary (get $overrides .labels.name) .expr }}
  {{- /* A PrometheusRule does not accept a fraction as `expr`, so write every number as a string. */}}
  {{- $_ := set . "expr" (float64 $value | toJson) }}
{{- end }}
{{- range keys $overrides }}
  {{- if not (has . $names) }}
    {{- fail (printf "prometheusRule.parameters.%s does not exist; allowed: %s" . (join ", " $names)) }}
  {{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "oncekey.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "oncekey.labels" . | nindent 4 }}
    {{- with .Values.prometheusRule.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    {{- concat $parameters $rules | toYaml | nindent 4 }}
{{- end }}
