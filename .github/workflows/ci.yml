name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'

permissions:
  contents: read

jobs:
  ci:
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        # The parts of the full run do not repeat the gate, which every commit of the main branch has passed.
        part: >-
          ${{ fromJSON(github.event_name == 'schedule'
          && '["core", "clients", "releases", "faults"]'
          || '["check", "quick", "sim", "io", "system", "process", "load", "container", "changed"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          # The compatibility tests build the earlier releases from their commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none
      # The tests need Debian's servers, and a Docker engine that shares their network and process ids. A job container
      # would get the runner's engine instead.
      - name: Run in Debian
        env:
          PART: ${{ matrix.part }}
          BASE: ${{ github.event.pull_request.base.sha || github.event.before || 'HEAD' }}
        run: |
          docker run --name ci --init --privileged --cgroupns host --shm-size 1g --env PART --env BASE \
            --volume /var/lib/docker \
            --volume "$PWD:/checkout:ro" \
            --volume "$(go env GOROOT):/usr/local/go:ro" \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            node:26-bookworm bash -c 'cp -r /checkout /fencepost && PATH=/usr/local/go/bin:$PATH /fencepost/.ci/run $PART'
      - name: Report the seconds of each test file
        if: ${{ !cancelled() }}
        run: |
          docker cp ci:/fencepost/.cache/durations .
          find durations -name '*.tsv' -exec sed 's/^/    /' {} + >>"$GITHUB_STEP_SUMMARY"

  kubernetes:
    name: Real pods
    if: github.event_name != 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      KUBE_TEST_CONFIG: /tmp/kind.kubeconfig
      KUBE_TEST_CONTEXT: kind-fencepost
      KUBE_TEST_IMAGE: fencepost:test
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version-file: .node-version
      - run: npm run image -- --base-image node:26-slim --tag "$KUBE_TEST_IMAGE"
      # The runner's image has kind, kubectl and Helm.
      - name: Start kind
        run: |
          kind create cluster --name fencepost --config test/suites/deploy/pods/kind.yaml --kubeconfig "$KUBE_TEST_CONFIG" --wait 5m
          kind load docker-image --name fencepost "$KUBE_TEST_IMAGE"
      - run: npm run test:kubernetes
