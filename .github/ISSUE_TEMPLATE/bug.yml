name: Bug report
description: Something does not work as documented.
body:
  - type: markdown
    attributes:
      value: >
        If an operation ran twice despite its guarantee, or one caller got another's response, that may be a vulnerability.
        Report it privately instead, with **Report a vulnerability** on the **Security** tab.
  - type: dropdown
    id: product
    attributes:
      label: What do you use?
      options:
        - Python package with FastAPI
        - Python package with Django
        - Python package without a framework
        - Gateway
        - Rust library (oncekey)
        - Tower layer (oncekey-tower)
        - SQL interface
        - Documentation
    validations:
      required: true
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the response's status, its `Oncekey-Problem` header and any log messages.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: How can we reproduce it?
      description: >
        The requests, and the route's code or the gateway's configuration.
        Remove passwords, tokens and customers' data.
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: Those of oncekey and the database. For the Python package, add Python, the framework and the database driver.
    validations:
      required: true
