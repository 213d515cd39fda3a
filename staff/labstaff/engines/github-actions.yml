# Grades a class on GitHub Actions. Copy this to .github/workflows/grade-class.yml in a private repository that contains the
# kit, and the submissions in the folder `submissions`. The secret RAFTLAB_SECRET (a long random text) determines the
# hidden seeds. Edit the settings under `env`.
name: Grade the class
on: workflow_dispatch
env:
  # Stages and options for `cargo lab grade`, such as "3a 3b --raft reference".
  GRADE_ARGUMENTS: ""
  # The path of the table of late days in the repository, such as "late.csv". Add it with `git add --force`.
  LATE_DAYS: ""
permissions:
  contents: read
defaults:
  run:
    # Enables pipefail: otherwise a command that is followed by a pipe fails unnoticed.
    shell: bash
jobs:
  grade:
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Set up the sandbox
        # On Ubuntu 24.04, AppArmor denies bubblewrap its user namespaces by default. The last line checks the result.
        run: |
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends bubblewrap
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          bwrap --unshare-all --ro-bind / / true
      - name: Store the secret
        # A separate step keeps it out of the environment that submissions inherit.
        run: printf '%s' "$RAFTLAB_SECRET" >"$RUNNER_TEMP/secret"
        env:
          RAFTLAB_SECRET: ${{ secrets.RAFTLAB_SECRET }}
      - name: Grade
        run: |
          read -ra arguments <<<"$GRADE_ARGUMENTS"
          cargo lab grade submissions "${arguments[@]}" ${LATE_DAYS:+--metadata "$LATE_DAYS"} \
            --shard "${{ matrix.shard }}/${{ strategy.job-total }}" \
            --secret "$RUNNER_TEMP/secret" --out "$RUNNER_TEMP/results"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: results-${{ matrix.shard }}
          path: ${{ runner.temp }}/results
          overwrite: true
  collect:
    needs: grade
    # If a shard has failed, `collect` lists the submissions without a result.
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          pattern: results-*
          merge-multiple: true
          path: ${{ runner.temp }}/results
      - name: Collect
        # The indentation makes the table a Markdown code block.
        run: cargo lab collect "$RUNNER_TEMP/results" | sed 's/^/    /' | tee "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v7
        with:
          name: results
          path: ${{ runner.temp }}/results
          overwrite: true
