# The smallest production setup.
store:
  existingSecret: oncekey-store
config:
  namespace: orders
  upstream: http://orders-headless:8000
  defaults:
    scope: [authorization]
