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
    steps:
      - name: Install git, so that the checkout is a clone
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run ${{ github.event_name == 'schedule' && '--all' || '--ci' }}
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
