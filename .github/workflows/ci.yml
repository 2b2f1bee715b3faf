# Runs .ci/run, which needs root on Debian 12. Hosted runners have Ubuntu, so it runs in a privileged container, on the runner's kernel.
# That kernel must be Linux 6.10 or later, or a test is skipped, which fails the run.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    # The container has root on its machine, and runs the code of pull requests. Use only runners that are discarded after one job.
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build earlier releases from the history
          persist-credentials: false

      # A profile applies by the program's path, also in the container. There, a test runs rsyslogd with files of its own.
      - name: Unload Ubuntu's AppArmor profile for rsyslogd
        run: |
          if sudo grep -q '^rsyslogd ' /sys/kernel/security/apparmor/profiles; then
            sudo apparmor_parser --remove /etc/apparmor.d/usr.sbin.rsyslogd
          fi

      - name: Run .ci/run on Debian 12
        run: |
          options=(
            --privileged
            --init                                      # reaps the shims that the tests leave
            --cgroupns host                             # runc can't enable controllers below a cgroup that has processes
            --sysctl net.ipv6.conf.all.disable_ipv6=0   # the tests need ::1
            --volume /dev:/dev                          # loop devices appear after the start
            --volume /tmp                               # these three hold layers of overlayfs, which can't lie on overlayfs
            --volume /var/tmp
            --volume /var/lib
            --volume "$PWD:/clone:ro"
          )
          go=$(sed -n 's/^go //p' go.mod)
          docker build --tag starling-ci - <<IMAGE
          FROM golang:$go-bookworm
          COPY --from=node:26-bookworm-slim /usr/local /usr/local
          IMAGE

          # Git refuses a clone of another user, so root makes a copy.
          docker run "${options[@]}" starling-ci sh -c 'cp -r /clone /starling && /starling/.ci/run'
