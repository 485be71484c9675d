# Builds a draft release for a tag such as v0.1.0, and publishes the packages after approval.
# CONTRIBUTING.md describes the repository settings that this workflow needs.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

concurrency: release

env:
  CARGO_INCREMENTAL: "0"

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - name: Check that the tag matches the crate version
        run: |
          version=$(cargo metadata --no-deps --format-version 1 | jq -r '.packages[] | select(.name == "oncekey") | .version')
          if [[ $GITHUB_REF_NAME != "v$version" ]]; then
            echo "::error::the tag is $GITHUB_REF_NAME, but the crate version is $version"
            exit 1
          fi
      - run: .ci/run

  # Only `oncekey` and `oncekey-tower` promise an API. That includes the types that they take from the other crates,
  # which the tool does not follow. So those crates are checked too, and a finding in them is a matter for review.
  semver:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - name: Look for an earlier release
        id: earlier
        run: |
          echo "exists=$(git tag --list 'v*' --no-contains HEAD | head -1)" >> "$GITHUB_OUTPUT"
      - name: Check that the version number allows the libraries' changes
        if: steps.earlier.outputs.exists != ''
        run: |
          cargo install --locked cargo-semver-checks@0.51.0
          cargo semver-checks --package oncekey --package oncekey-tower --all-features
      - name: List the changes to the crates behind them
        if: steps.earlier.outputs.exists != ''
        continue-on-error: true
        run: cargo semver-checks --all-features --package=oncekey-{core,store,postgres,sqlite,redis}

  packages:
    needs: [test, semver]
    strategy:
      matrix:
        include:
          - {arch: amd64, runner: ubuntu-24.04}
          - {arch: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: cargo xtask dist --check
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.arch }}
          path: target/packages
          if-no-files-found: error

  # The `packages` job builds the Python package for Linux. The gateway runs only there.
  wheels:
    needs: packages
    strategy:
      matrix:
        include:
          - {name: macos-arm64, runner: macos-15}
          - {name: macos-amd64, runner: macos-15-intel}
          - {name: windows-amd64, runner: windows-2025}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - uses: actions/download-artifact@v5
        with:
          name: amd64
          path: target/linux
      # The Linux wheel links every crate that these wheels do. Windows may not check out symbolic links.
      - name: Copy the licenses from the Linux wheel
        run: |
          python -m zipfile --extract target/linux/oncekey-*.whl target/linux/wheel
          rm python/LICENSE-*
          cp target/linux/wheel/*.dist-info/licenses/LICENSE-* python
      - name: Build, install and import the wheel
        run: |
          python -m pip install maturin==1.17.0
          (cd python && maturin build --out ../target/packages)
          python -m pip install --only-binary :all: target/packages/*.whl
          python -I -c 'import oncekey'
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.name }}
          path: target/packages
          if-no-files-found: error

  draft:
    needs: [packages, wheels]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
      - name: Create the draft release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          # Both builds contain the chart and the schema. Keep one copy.
          mkdir release
          cp arm64/oncekey* release
          cp amd64/oncekey* macos-*/*.whl windows-*/*.whl release
          (cd release && sha256sum oncekey* > SHA256SUMS)
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "oncekey ${GITHUB_REF_NAME#v}" \
            --notes "See CHANGELOG.md." release/*

  pypi:
    needs: draft
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v5
      - run: mkdir dist && cp ./*/*.whl dist
      - uses: pypa/gh-action-pypi-publish@release/v1

  crates:
    needs: draft
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      # The `packages` job has checked the crates. `--no-verify` keeps build scripts away from the token.
      - name: Publish the crates that are not yet published
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
        run: |
          pending=()
          for crate in $(cargo metadata --no-deps --format-version 1 | jq -r '.packages[] | select(.publish != []) | .name'); do
            cargo info --quiet --registry crates-io "$crate@${GITHUB_REF_NAME#v}" > /dev/null || pending+=(--package "$crate")
          done
          if (( ${#pending[@]} )); then cargo publish --locked --no-verify "${pending[@]}"; fi

  image:
    needs: draft
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@v5
      - name: Push a multi-platform image
        env:
          TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          image=ghcr.io/${GITHUB_REPOSITORY,,}:$version
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          for arch in amd64 arm64; do
            docker load --input "$arch"/oncekey-*-image-*.tar
            docker tag "localhost/oncekey:$version" "$image-$arch"
            docker push "$image-$arch"
          done
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
