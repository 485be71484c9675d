apiVersion: v2
name: oncekey
description: A gateway that makes an HTTP API execute each operation once, using Idempotency-Key.
type: application
version: 0.1.0
appVersion: "0.1.0"
kubeVersion: ">=1.27.0-0"
keywords: [idempotency, gateway, http]
