name: Set up the runner
description: Installs Rust and allows user namespaces. `cargo xtask` installs the other tools.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        rustup toolchain install stable --profile minimal --component clippy,rustfmt --no-self-update
        rustup default stable
    # The full-disk tests and buildah need user namespaces, which Ubuntu restricts.
    - shell: bash
      run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
