{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "oncekey.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "oncekey.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "oncekey.selectorLabels" . | nindent 6 }}
      app.kubernetes.io/component: admin
  endpoints:
    - port: admin
      interval: {{ .Values.serviceMonitor.interval }}
      relabelings:
        # The rules treat a job as one store, so releases in different namespaces need different jobs.
        - action: replace
          targetLabel: job
          replacement: {{ .Release.Namespace }}/{{ include "oncekey.fullname" . }}
{{- end }}
