name: CI

on:
  push:
  schedule:
    - cron: '17 2 * * *'

permissions:
  contents: read

jobs:
  ci:
    name: ${{ github.event_name == 'schedule' && 'Full run' || 'Gate' }}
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
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none
      # The tests need Debian's servers, and a Docker engine that shares their network and process ids. A job container
      # would get the runner's engine instead.
      - name: Run in Debian
        env:
          ALL: ${{ github.event_name == 'schedule' && '--all' || '' }}
        run: |
          docker run --rm --init --privileged --cgroupns host --shm-size 1g --env ALL \
            --volume /var/lib/docker \
            --volume "$PWD:/checkout:ro" \
            --volume "$(go env GOROOT):/usr/local/go:ro" \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            node:20-bookworm bash -c 'cp -r /checkout /fencepost && PATH=/usr/local/go/bin:$PATH /fencepost/.ci/run $ALL'
