# Runs one stage of ./check, for ci.yml.
name: Stage

on:
  workflow_call:
    inputs:
      stage: {type: string, required: true}
      seed: {type: string, default: '1'}

jobs:
  stage:
    name: ${{ inputs.stage }}
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      options: --privileged --init
    timeout-minutes: 90
    env:
      STAGE: ${{ inputs.stage }}
      OVID_SEED: ${{ inputs.seed }}
      CHECK_MINUTES: 60
      XDG_CACHE_HOME: /var/cache/ovid-ci
      CCACHE_MAXSIZE: 1G
      # Each run installs the compilers anew, so their times of modification may differ.
      CCACHE_COMPILERCHECK: content
      # These stages fill caches of their own. The others read that of `build`.
      CACHE: ${{ contains(fromJSON('["lint", "sanitizers", "sanitizers-all", "fuzzers"]'), inputs.stage) && inputs.stage || 'build' }}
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
          key: ${{ env.CACHE }}.${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: ${{ env.CACHE }}.
      - name: Install micromamba, which downloads the toolchain, runtimes and libraries
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: share/packaging/install-toolchain
      - run: .ci/run "$STAGE"
      - name: Save both caches, also after a failed test
        uses: actions/cache/save@v4
        if: always() && env.CACHE == inputs.stage
        with:
          path: ${{ env.XDG_CACHE_HOME }}
          key: ${{ env.CACHE }}.${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-${{ inputs.stage }}
          path: |
            build*/meson-logs
            build-fuzz/findings
