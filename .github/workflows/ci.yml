# .ci/run installs its own packages. The containers are privileged because the tests create
# network, PID and mount namespaces; without them many are skipped, and the rest run one at a time.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    name: ${{ github.event_name == 'schedule' && 'nightly' || 'tests' }}
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      options: --privileged --init
    timeout-minutes: 120
    env:
      XDG_CACHE_HOME: /var/cache/ovid-ci
      CCACHE_MAXSIZE: 1G
      # Each run installs the compilers anew, so their times of modification may differ.
      CCACHE_COMPILERCHECK: content
    steps:
      - name: Install git, so that the checkout is a clone
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Restore the objects of ccache and the verdicts of the linters
        uses: actions/cache/restore@v4
        with:
          path: ${{ env.XDG_CACHE_HOME }}
          key: debian-12-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: debian-12-
      - name: Install micromamba, which downloads the newest Python, Go and Node.js
        if: github.event_name == 'schedule'
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run ${{ github.event_name == 'schedule' && '--all' || '--ci' }}
      - name: Save both caches, also after a failed test
        uses: actions/cache/save@v4
        if: always()
        with:
          path: ${{ env.XDG_CACHE_HOME }}
          key: debian-12-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: |
            build*/meson-logs
            build-fuzz/findings

  debian-13:
    runs-on: ubuntu-24.04
    container:
      image: debian:13
      options: --privileged --init
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - run: ./demo && ./check

  conda-forge:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          environment-file: environment.yml
      - name: Allow unprivileged user namespaces
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: ./demo && ./check
        shell: bash -el {0}

  wheels:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
      - run: share/packaging/make-wheel --python 3.11 --python 3.13
        shell: bash -el {0}
      - uses: actions/upload-artifact@v4
        with:
          name: wheels
          path: dist/*.whl
          if-no-files-found: error
