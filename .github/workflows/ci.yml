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
  plan:
    runs-on: ubuntu-24.04
    outputs:
      stages: ${{ steps.plan.outputs.stages }}
      seed: ${{ steps.plan.outputs.seed }}
    steps:
      - uses: actions/checkout@v4
      - name: List the stages, all of which are due in a new clone
        id: plan
        env:
          LIST: ${{ github.event_name == 'schedule' && '--all' || '--ci' }}
        run: |
          ./check "$LIST" --status | cut -d ' ' -f 1 | jq -cRn '[inputs] - ["build"]' |
            sed 's/^/stages=/' >>"$GITHUB_OUTPUT"
          if [ "$LIST" = --all ]; then date +seed=%Y%m%d; else echo seed=1; fi >>"$GITHUB_OUTPUT"

  # The other stages wait for this one, so that they find its objects in the cache.
  build:
    uses: ./.github/workflows/stage.yml
    with:
      stage: build

  stages:
    needs: [plan, build]
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.plan.outputs.stages) }}
    uses: ./.github/workflows/stage.yml
    with:
      stage: ${{ matrix.stage }}
      seed: ${{ needs.plan.outputs.seed }}

  debian-13:
    runs-on: ubuntu-24.04
    container:
      image: debian:13
      options: --privileged --init
    timeout-minutes: 45
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: share/packaging/install-toolchain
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
