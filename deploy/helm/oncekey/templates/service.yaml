apiVersion: v1
kind: Service
metadata:
  name: {{ include "oncekey.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "oncekey.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "oncekey.selectorLabels" . | nindent 4 }}
  ports:
    - name: http
      port: {{ int .Values.service.port }}
      targetPort: http
---
# The admin port has its own Service, so that a load balancer for the API never exposes it.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "oncekey.fullname" . }}-admin
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "oncekey.labels" . | nindent 4 }}
    app.kubernetes.io/component: admin
spec:
  clusterIP: None
  selector:
    {{- include "oncekey.selectorLabels" . | nindent 4 }}
  ports:
    - name: admin
      port: 9464
      targetPort: admin
