{{- if and .Values.persistence.enabled (not .Values.persistence.existingClaim) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "oncekey.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "oncekey.labels" . | nindent 4 }}
  annotations:
    # Without the records, retries would execute again after a reinstallation.
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.persistence.storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ quote .Values.persistence.size }}
{{- end }}
