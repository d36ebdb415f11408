# Runs each step of .ci/nightly as a job of its own. The workflow "Release" calls it for .ci/release.
name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: MQHK_SEED of a run to repeat; empty for a new seed
        type: string
  workflow_call:
    inputs:
      script:
        description: the script whose steps are run
        type: string
        required: true

permissions:
  contents: read

env:
  SCRIPT: ${{ inputs.script || '.ci/nightly' }}

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          names="$(bash "$SCRIPT" --list | jq -Rnc '[inputs]')"
          echo "names=$names" >>"$GITHUB_OUTPUT"

  step:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    container: # as in ci.yml
      image: golang:1.27-bookworm
      options: --privileged --init --tmpfs /dev/shm:rw,exec,size=8g
    env:
      MQHK_SEED: ${{ inputs.seed || github.run_id }}
      STEP: ${{ matrix.step }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6 # for the tests with Zowe CLI
        with:
          node-version: "26"
      - uses: actions/cache/restore@v5
        with:
          key: ci-${{ hashFiles('**/go.sum', '.ci/steps') }}
          path: |
            /go/pkg/mod
            ~/.cache/go-build
      - uses: mamba-org/setup-micromamba@v2 # installs SeaweedFS and the release tools
        with:
          init-shell: none
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash "$SCRIPT" tools "$STEP"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failing-inputs-${{ matrix.step }}
          if-no-files-found: ignore
          path: |
            **/testdata/fuzz
            **/testdata/rapid
