apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "oncekey.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "oncekey.labels" . | nindent 4 }}
data:
  oncekey.toml: |
    {{- include "oncekey.config" . | nindent 4 }}
