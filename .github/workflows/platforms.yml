# Runs the README's commands on real runners, and checks that every platform produces the same trace hashes.
# A private repository pays for its minutes, so there it runs only on request.
name: platforms

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  grade:
    if: ${{ github.event.repository.visibility == 'public' || github.event_name == 'workflow_dispatch' }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-24.04, rust: stable }
          - { os: ubuntu-24.04, rust: "1.89" }
          - { os: ubuntu-24.04-arm, rust: stable }
          - { os: macos-15, rust: stable }
          - { os: xcode-27, rust: stable }
          - { os: windows-2025, rust: stable }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    env:
      RUSTUP_TOOLCHAIN: ${{ matrix.rust }}
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - name: Grade the reference
        run: |
          cargo lab test --solution --seeds 5 --json >grades.json
          jq -c '.tests[] | .id as $id | .seeds[] | [$id, .seed, .trace_hash]' grades.json | tr -d '\r' >hashes.txt
      - name: Test the kit
        run: cargo test --locked --features solution --no-fail-fast
      - name: Create a student kit, and grade its skeleton
        if: ${{ !cancelled() }}
        run: |
          cargo lab release "../my labs"
          cd "../my labs"
          cargo lab doctor
          cargo lab test 2a --json >grades.json || [ $? -eq 1 ]
          jq --exit-status '[.tests[].class] | unique == ["not-started"]' grades.json
      - name: Run a scenario
        if: ${{ !cancelled() }}
        run: cargo lab play handouts/scenarios/figure-8.scenario --check --solution
      - name: Grade a service with a HashMap in its snapshot
        if: ${{ !cancelled() }}
        run: |
          cp staff/variants/one_thread_kv/*.rs staff/solutions/kv/
          cargo lab test 3b --solution --seeds 2
      - name: Grade runaway code
        if: ${{ !cancelled() }}
        run: |
          perl -pi.old -e '$_ .= "hazard();" if /fn request_vote\(/' staff/solutions/raft/election.rs
          cat staff/ci/cross/hazards.rs >>staff/solutions/raft/election.rs
          expect() {
            HAZARD=$1 cargo lab test 2a::vote_table --solution --seeds 1 --json >grades.json || [ $? -eq 1 ]
            jq --exit-status --arg text "$2" '.tests[0].report | debug | gsub("\\s+"; " ") | contains($text)' grades.json
          }
          expect sleep_and_lock "std::thread::sleep blocks all servers"
          expect spawn "std::thread::spawn starts a real thread"
          expect memory "exceeded its memory limit"
          expect loop "is in an endless loop"
          expect recursion "overflowed its stack"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: ${{ matrix.os }}-${{ matrix.rust }}
          path: hashes.txt

  # A separate job, so that a new lint in stable Rust does not keep the tests from running.
  clippy:
    if: ${{ github.event.repository.visibility == 'public' || github.event_name == 'workflow_dispatch' }}
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install stable --profile minimal --component clippy
      - run: cargo +stable clippy --locked --workspace --all-targets --features kits -- -D warnings

  compare:
    needs: grade
    if: ${{ !cancelled() && needs.grade.result != 'skipped' }}
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/download-artifact@v8
      - run: |
          test -s ubuntu-24.04-stable/hashes.txt
          for file in */hashes.txt; do diff ubuntu-24.04-stable/hashes.txt "$file"; done
