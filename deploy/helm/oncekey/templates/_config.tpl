{{/*
Renders oncekey.toml. Helm reads every number in a values file as a float, and `toToml` can write 16 as
16.0, which the gateway rejects. JSON strings, numbers and booleans are valid TOML, so use `toJson`.
*/}}
{{- define "oncekey.config" -}}
{{- $top := omit .Values.config "defaults" "route" -}}
{{- $_ := set $top "shutdown_delay" (printf "%ds" (int .Values.shutdown.delaySeconds)) -}}
{{- $_ = set $top "shutdown_timeout" (printf "%ds" (int .Values.shutdown.timeoutSeconds)) -}}
{{- $_ = set $top "namespace" (include "oncekey.recordNamespace" .) -}}
{{- if include "oncekey.embeddedStore" . }}{{ $_ = set $top "single_node" true }}{{ end -}}
{{- include "oncekey.tomlTable" $top | trim }}
{{- with .Values.config.defaults }}

[defaults]
{{- include "oncekey.tomlTable" . }}
{{- end }}
{{- range .Values.config.route }}

[[route]]
{{- include "oncekey.tomlTable" . }}
{{- end }}
{{- end -}}

{{- define "oncekey.tomlTable" -}}
{{- range $key, $value := . }}
{{ $key }} = {{ include "oncekey.tomlValue" $value }}
{{- end }}
{{- end -}}

{{- define "oncekey.tomlValue" -}}
{{- if kindIs "map" . -}}
  {{- $entries := list -}}
  {{- range $key, $value := . -}}
    {{- $entries = append $entries (printf "%s = %s" (toJson $key) (include "oncekey.tomlValue" $value)) -}}
  {{- end -}}
  {{- printf "{ %s }" (join ", " $entries) -}}
{{- else -}}
  {{- toJson . -}}
{{- end -}}
{{- end -}}
