# A local demonstration. The passwords are public, so every port is published on loopback only.
name: oncekey

services:
  gateway:
    image: localhost/oncekey:0.1.0
    pull_policy: never
    command: [serve]
    environment:
      ONCEKEY_CONFIG: /etc/oncekey/oncekey.toml
      ONCEKEY_LISTEN: 0.0.0.0:8080
      ONCEKEY_ADMIN_LISTEN: 0.0.0.0:9464
      ONCEKEY_UPSTREAM: http://app:8000
      ONCEKEY_STORE: postgres://oncekey:oncekey@postgres/shop
      ONCEKEY_ADMIN_TOKEN: ${ADMIN_TOKEN:-local-demo-admin-token}
    volumes:
      - ../../examples/fastapi/oncekey.toml:/etc/oncekey/oncekey.toml:ro
    ports:
      - 127.0.0.1:${PORT:-8080}:8080
      - 127.0.0.1:${ADMIN_PORT:-9464}:9464
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # Longer than the gateway's `shutdown_timeout` of 70 seconds. Compose stops the gateway before its dependencies.
    stop_grace_period: 90s
    healthcheck:
      test: [CMD, /usr/local/bin/oncekey, health]
      interval: 2s
      start_period: 60s
    depends_on:
      app: {condition: service_healthy}
      postgres: {condition: service_healthy}

  # The application publishes no port, so clients cannot bypass the gateway.
  app:
    build:
      context: ../../examples/fastapi
      dockerfile: ../../deploy/compose/app.Dockerfile
      additional_contexts:
        packages: ../../target/packages
    command: [python, -m, uvicorn, "main:app", --host, 0.0.0.0, --port, "8000"]
    environment:
      DATABASE_URL: postgres://shop:shop@postgres/shop
      GATEWAY_URL: http://gateway:8080
    healthcheck:
      test: [CMD, python, -c, "import socket; socket.create_connection(('127.0.0.1', 8000))"]
      interval: 2s
      start_period: 30s
    depends_on:
      postgres: {condition: service_healthy}

  postgres:
    image: postgres:18
    environment:
      POSTGRES_DB: shop
      POSTGRES_PASSWORD: postgres
    volumes:
      - ./roles.sql:/docker-entrypoint-initdb.d/roles.sql:ro
      - postgres:/var/lib/postgresql
    healthcheck:
      # Use TCP, because the temporary server that runs the SQL file listens only on a socket.
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, postgres]
      interval: 2s
      start_period: 60s

  prometheus:
    image: prom/prometheus:v3.5.0
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus:/etc/prometheus/oncekey:ro
    ports:
      - 127.0.0.1:${PROMETHEUS_PORT:-9090}:9090
    healthcheck:
      test: [CMD, wget, -q, -O, /dev/null, "http://127.0.0.1:9090/-/ready"]
      interval: 2s
      start_period: 30s
    depends_on:
      gateway: {condition: service_healthy}

  grafana:
    image: grafana/grafana:12.1.0
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/oncekey.json
    volumes:
      - ./grafana/datasources.yml:/etc/grafana/provisioning/datasources/oncekey.yml:ro
      - ./grafana/dashboards.yml:/etc/grafana/provisioning/dashboards/oncekey.yml:ro
      - ../grafana:/etc/grafana/dashboards:ro
    ports:
      - 127.0.0.1:${GRAFANA_PORT:-3000}:3000
    depends_on:
      prometheus: {condition: service_healthy}

volumes:
  postgres:
