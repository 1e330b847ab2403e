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
    name: ${{ matrix.part && format('Full run ({0})', matrix.part) || 'Gate' }}
    strategy:
      fail-fast: false
      matrix:
        # The gate is one job. The nightly full run has a job for each part.
        part: ${{ fromJSON(github.event_name == 'schedule' && '["quick","check","sim","io","system","process","load","container"]' || '[""]') }}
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
          go-version: '1.26'
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none
      # The tests need Debian's servers, and a Docker engine that shares their network and process ids. A job container
      # would get the runner's engine instead.
      - name: Run in Debian
        env:
          ARGUMENTS: ${{ matrix.part && format('--all {0}', matrix.part) || '' }}
        run: |
          docker run --rm --init --privileged --cgroupns host --shm-size 1g --env ARGUMENTS \
            --volume /var/lib/docker \
            --volume "$PWD:/checkout:ro" \
            --volume "$(go env GOROOT):/usr/local/go:ro" \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            node:20-bookworm bash -c 'cp -r /checkout /fencepost && PATH=/usr/local/go/bin:$PATH /fencepost/.ci/run $ARGUMENTS'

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
          node-version: 24
      - run: npm run image -- --base-image node:24-slim --tag "$KUBE_TEST_IMAGE"
      # The runner's image has kind, kubectl and Helm.
      - name: Start kind
        run: |
          kind create cluster --name fencepost --config test/deploy/pods/kind.yaml --kubeconfig "$KUBE_TEST_CONFIG" --wait 5m
          kind load docker-image --name fencepost "$KUBE_TEST_IMAGE"
      - run: npm run test:kubernetes
