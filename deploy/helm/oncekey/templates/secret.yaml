{{- if include "oncekey.secretData" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "oncekey.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "oncekey.labels" . | nindent 4 }}
data:
  {{- include "oncekey.secretData" . | trim | nindent 2 }}
{{- end }}
