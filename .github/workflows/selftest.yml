# Runs "mqhk selftest" on real IBM MQ. It is started only by hand, because a person must
# accept IBM's licence.
name: Self-test on IBM MQ

on:
  workflow_dispatch:
    inputs:
      accept_licence:
        description: >-
          I accept the licence of IBM MQ Advanced for Developers, which restricts its use to
          development (https://github.com/ibm-messaging/mq-container#license)
        type: boolean
        default: false
      tag:
        description: Tag of icr.io/ibm-messaging/mq
        type: string
        default: 10.0.1.0-r2

permissions:
  contents: read

jobs:
  selftest:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - name: Stop unless the licence is accepted
        if: ${{ !inputs.accept_licence }}
        run: |
          echo "::error::Read IBM's licence. To accept it, start the workflow again with the box selected."
          exit 1
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
      - run: go install ./cmd/mqhk
      # The anonymiser replaces the container's name wherever it occurs, so MQ's replies must not contain it.
      - name: Start IBM MQ
        env:
          TAG: ${{ inputs.tag }}
        run: |
          docker run --detach --name testbox --env LICENSE=accept --env MQ_QMGR_NAME=QM1 "icr.io/ibm-messaging/mq:$TAG"
          timeout 300 sh -c 'until docker exec testbox chkmqready; do sleep 2; done' || { docker logs testbox; exit 1; }
      - run: mqhk selftest --container testbox --yes --output selftest.zip | tee selftest.txt
        shell: bash # sets pipefail
      # A skipped check does not change the exit status of the self-test.
      - name: Fail unless the restart rule was tested
        run: |
          grep -E '^ok +crash/restart:' selftest.txt || { echo "::error::The check crash/restart did not pass. The previous step gives the reason."; exit 1; }
      - uses: actions/upload-artifact@v6
        if: ${{ always() && inputs.accept_licence }}
        with:
          name: selftest
          path: selftest.zip
