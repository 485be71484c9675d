replicaCount: 1
store:
  url: sqlite:oncekey.db
persistence:
  enabled: true
config:
  upstream: http://orders-headless:8000
  profile: stripe
