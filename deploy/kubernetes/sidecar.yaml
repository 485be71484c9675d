# One gateway in each pod of your API. Requires Kubernetes 1.29 or later. See docs/gateway/deployment.md#kubernetes.
#
# Replace both images and the API's command, and create the Secret first:
#
#   kubectl create secret generic oncekey-store --from-literal=url=postgres://USER:PASSWORD@HOST/DATABASE
apiVersion: v1
kind: ConfigMap
metadata:
  name: orders-oncekey
data:
  # After an edit, run `kubectl rollout restart deployment/orders`.
  oncekey.toml: |
    upstream = "http://127.0.0.1:8000"
    namespace = "orders"
    shutdown_delay = "10s"
    shutdown_timeout = "70s"

    [auth]
    url = "http://127.0.0.1:8000/auth"

    [defaults]
    scope = ["auth:X-Account-Id"]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  replicas: 2
  strategy:
    rollingUpdate:
      maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: orders
  template:
    metadata:
      labels:
        app.kubernetes.io/name: orders
    spec:
      # `shutdown_delay` and `shutdown_timeout`, plus 20 seconds for the gateway to exit and 20 for the API.
      terminationGracePeriodSeconds: 120
      # A Service named "oncekey" would otherwise set variables that the gateway reports as unknown settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      # The API is the init container on purpose. With `restartPolicy: Always`, Kubernetes starts it
      # before the gateway and stops it after the gateway has exited. In the opposite arrangement, the
      # API would stop while the gateway is still sending it requests.
      initContainers:
        - name: api
          image: registry.example.com/orders:1.0.0
          restartPolicy: Always
          # Listen on loopback, so that other pods cannot bypass the gateway.
          command: [python, -m, uvicorn, "main:app", --host, 127.0.0.1, --port, "8000"]
          # HTTP and TCP probes cannot reach a loopback address, so these probes run in the container.
          startupProbe:
            exec:
              command: [python, -c, "import socket; socket.create_connection(('127.0.0.1', 8000))"]
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 60
          readinessProbe:
            exec:
              command: [python, -c, "import socket; socket.create_connection(('127.0.0.1', 8000))"]
            periodSeconds: 5
            timeoutSeconds: 3
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
      containers:
        - name: oncekey
          image: localhost/oncekey:0.1.0
          args: [serve]
          env:
            # Unlike a flag, the variable also reaches the commands of `kubectl exec`.
            - name: ONCEKEY_CONFIG
              value: /etc/oncekey/oncekey.toml
            - name: ONCEKEY_LISTEN
              value: 0.0.0.0:8080
            - name: ONCEKEY_ADMIN_LISTEN
              value: 0.0.0.0:9464
            - name: ONCEKEY_STORE
              valueFrom:
                secretKeyRef:
                  name: oncekey-store
                  key: url
          ports:
            - name: http
              containerPort: 8080
            - name: admin
              containerPort: 9464
          livenessProbe:
            httpGet: {path: /healthz, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 3
            timeoutSeconds: 3
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: oncekey-config
              mountPath: /etc/oncekey
              readOnly: true
      volumes:
        - name: oncekey-config
          configMap:
            name: orders-oncekey
---
apiVersion: v1
kind: Service
metadata:
  name: orders
spec:
  selector:
    app.kubernetes.io/name: orders
  ports:
    - name: http
      port: 80
      targetPort: http
