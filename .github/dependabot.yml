# Each ecosystem gets one pull request a month for its compatible updates, and one for each major update.
version: 2
updates:
  - package-ecosystem: cargo
    directory: /
    schedule: {interval: monthly}
    groups:
      rust: {update-types: [minor, patch]}

  - package-ecosystem: pip
    directories: [/testkit/apps, /examples/*]
    schedule: {interval: monthly}
    groups:
      python: {update-types: [minor, patch]}

  - package-ecosystem: npm
    directories: [/testkit/apps, /examples/express]
    schedule: {interval: monthly}
    groups:
      node: {update-types: [minor, patch]}

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/setup]
    schedule: {interval: monthly}
    groups:
      actions: {update-types: [minor, patch]}
