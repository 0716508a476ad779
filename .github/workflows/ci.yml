# All logic is in .ci/run, tools/test, tools/release and tools/publish. This file has never run: see
# docs/internals/releasing.md.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    # The steps below repeat these texts.
    - cron: "17 2 * * *"
    - cron: "43 4 * * 0"

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: debian:12
      options: --privileged --init # tests make namespaces, and use io_uring
    steps:
      - run: |
          apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the last release is built from the history
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: GCC 16, which Debian 12 lacks
        run: |
          micromamba create --yes --prefix /opt/gcc --override-channels --channel conda-forge gxx_impl_linux-64=16
          for name in cc gcc g++; do
            printf '#!/bin/sh\nexec /opt/gcc/bin/x86_64-conda-linux-gnu-%s --sysroot=/ "$@"\n' "$name" > "/usr/local/bin/$name"
            chmod +x "/usr/local/bin/$name"
          done
          echo /opt/gcc/lib > /etc/ld.so.conf.d/gcc.conf # for the libraries of its sanitizers
          ldconfig
      - name: The gate
        if: github.event_name != 'schedule' && github.ref_type != 'tag'
        run: .ci/run
      - name: The full run
        if: github.event.schedule == '17 2 * * *' || github.ref_type == 'tag'
        run: .ci/run --full
      - name: The soak
        if: github.event.schedule == '43 4 * * 0'
        run: tools/test --install --soak

  release:
    if: github.ref_type == 'tag'
    needs: test
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    container:
      image: debian:12 # the package runs on the Debian that built it, and on newer ones
      options: --privileged --init
    steps:
      - run: |
          apt-get update && apt-get install -y --no-install-recommends ca-certificates git
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: tools/release "${GITHUB_REF_NAME#v}"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: build-dist

  publish:
    needs: release
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          path: built
      # The runner has skopeo and Helm. This step can be repeated and the next cannot, so this one is first.
      - run: tools/publish "ghcr.io/$GITHUB_REPOSITORY" built/*
        env:
          REGISTRY_USER: ${{ github.actor }}
          REGISTRY_PASSWORD: ${{ github.token }}
      # Both machines make the source and the chart: the check fails if they differ.
      - run: |
          mkdir files
          for directory in built/*; do cp "$directory"/eir* files; done
          sort -u built/*/SHA256SUMS > files/SHA256SUMS
          (cd files && sha256sum --check SHA256SUMS)
          gh release create "$GITHUB_REF_NAME" files/* --verify-tag --title "Eir ${GITHUB_REF_NAME#v}" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
