# Runs the first tier of `.ci/run` on each push, and the other steps weekly. A private repository pays for its
# minutes, so there it runs only on request.
name: ci

on:
  push:
  pull_request:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:
    inputs:
      weekly:
        description: Run the weekly steps instead of the first tier
        type: boolean

permissions:
  contents: read

jobs:
  # Lists the arguments of `.ci/run` for each job. GitHub stops a job after six hours, so each part gets its own.
  plan:
    if: ${{ github.event.repository.visibility == 'public' || github.event_name == 'workflow_dispatch' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      weekly: ${{ steps.weekly.outputs.jobs }}
    steps:
      - uses: actions/checkout@v7
      - id: weekly
        if: ${{ github.event_name == 'schedule' || inputs.weekly }}
        shell: bash
        run: |
          # Unlike the week of the year, this number never restarts, so no sample is skipped.
          week=$(($(date +%s) / (7 * 24 * 60 * 60)))
          jobs=$(.ci/run --list |
            awk '$2 == "whole" { print $1 } $2 + 0 && !seen[$2]++ { print "--full --rotation", $2 }' |
            jq --raw-input --null-input --compact-output --arg week "$week" '[inputs + " --sample " + $week]')
          echo "jobs=$jobs" >>"$GITHUB_OUTPUT"

  run:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        arguments: ${{ fromJSON(needs.plan.outputs.weekly || '[""]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.arguments && 240 || 90 }}
    env:
      TOOLS_KEY: ci-tools-${{ matrix.arguments && 'weekly' || 'push' }}-${{ strategy.job-index }}-
    # The steps install Debian packages as root, and bubblewrap needs user namespaces.
    container:
      image: rust:1.95-trixie
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          # Some steps compare the checkout with the last release.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # Each job installs other tools. Their versions are in the scripts; after a change, the unchanged ones are reused.
      - uses: actions/cache@v6
        with:
          path: ~/.cache/raftlab/ci-tools
          key: ${{ env.TOOLS_KEY }}${{ hashFiles('.ci/run', 'staff/ci/**') }}
          restore-keys: ${{ env.TOOLS_KEY }}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup component add clippy rustfmt
      - run: .ci/run ${{ matrix.arguments }}
