# Grades your work on every push. The results are in the summary of the run.
name: grade
on: push
permissions:
  contents: read
# A new push cancels the run for the previous one.
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  grade:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      # A new compiler rebuilds everything, and a cache is saved only under a new key.
      - id: rust
        run: echo "version=$(rustc --version | cut -d ' ' -f 2)" >>"$GITHUB_OUTPUT"
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cargo/registry
            target
          key: ${{ runner.os }}-${{ steps.rust.outputs.version }}-${{ hashFiles('Cargo.lock') }}
      - run: |
          code=0
          cargo --quiet lab test >grades.txt 2>messages.txt || code=$?
          cat grades.txt messages.txt
          sed 's/^/    /' grades.txt messages.txt >>"$GITHUB_STEP_SUMMARY"
          # Failing tests are expected while you work. Code that gets no grades fails the workflow, like any other error.
          # To fail it unless you have full points, add a step that runs `cargo test`.
          [ "$code" -le 1 ] && [ -s grades.txt ]
