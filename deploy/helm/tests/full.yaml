# Uses every optional resource, and every kind of TOML value. Each secret contains "hunter2".
replicaCount: 3
store:
  url: postgres://oncekey:hunter2@db/shop
redisLock:
  url: redis://:hunter2@cache
adminToken:
  value: hunter2-read-write-token
adminReadToken:
  value: hunter2-read-only-token
shutdown:
  delaySeconds: 15
  timeoutSeconds: 120
bindAddress: "[::]"
config:
  namespace: orders
  upstream: [http://orders-0:8000, http://orders-1:8000]
  max_inflight: 1000000
  max_buffer_size: 2147483648
  auto_migrate: false
  auth:
    url: http://auth/check?a=1&b=2
  sweep:
    batch_size: 500
  defaults:
    retry_status: [429, 5xx]
    error_headers:
      X-Note: 'a "quoted" \ value'
  route:
    - path: /orders/{id}
      methods: [POST]
      scope: ["auth:X-Account-Id"]
      fingerprint:
        ignore: [/sent_at]
    - path: /webhooks
      profile: webhook
service:
  type: LoadBalancer
  annotations: {example.com/internal: "true"}
networkPolicy:
  enabled: true
  adminFrom: [{podSelector: {matchLabels: {app: prometheus}}}]
podDisruptionBudget:
  maxUnavailable: 34%
serviceMonitor:
  enabled: true
  labels: {release: prometheus}
prometheusRule:
  enabled: true
  labels: {release: prometheus}
  parameters: {processing_seconds: 601, store_errors: 0}
extraEnv:
  - {name: RUST_LOG, value: info}
extraVolumes:
  - {name: ca, configMap: {name: ca}}
extraVolumeMounts:
  - {name: ca, mountPath: /etc/ca}
imagePullSecrets: [{name: registry}]
podAnnotations: {example.com/team: payments}
podLabels: {team: payments}
nodeSelector: {kubernetes.io/os: linux}
tolerations: [{key: dedicated, operator: Exists}]
priorityClassName: high
