# Grades a class on GitHub Actions. Copy this to .github/workflows/grade-class.yml in a private repository that contains the
# kit, and the submissions in the folder `submissions`. The secret RAFTLAB_SECRET (any text) determines the hidden seeds.
name: Grade the class
on: workflow_dispatch
defaults:
  run:
    # Enables pipefail: otherwise a command that is followed by a pipe fails unnoticed.
    shell: bash
jobs:
  grade:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@v4
      - run: sudo apt-get install -y --no-install-recommends bubblewrap
      - run: printf '%s' "$RAFTLAB_SECRET" >../secret
        env:
          RAFTLAB_SECRET: ${{ secrets.RAFTLAB_SECRET }}
      - run: cargo lab grade submissions --shard "${{ matrix.shard }}/8" --secret ../secret --out "$RUNNER_TEMP/results"
      - uses: actions/upload-artifact@v4
        with:
          name: results-${{ matrix.shard }}
          path: ${{ runner.temp }}/results
  collect:
    needs: grade
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          pattern: results-*
          merge-multiple: true
          path: ${{ runner.temp }}/results
      - run: cargo lab collect "$RUNNER_TEMP/results" | tee "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v4
        with:
          name: results
          path: ${{ runner.temp }}/results
