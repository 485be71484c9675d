# The smallest production setup.
store:
  existingSecret: oncekey-store
config:
  upstream: http://orders-headless:8000
  defaults:
    scope: [authorization]
