# Grades your work on every push. The results are in the summary of the run.
name: grade
on: push
permissions:
  contents: read
jobs:
  grade:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cargo/registry
            target
          key: ${{ runner.os }}-${{ hashFiles('Cargo.lock') }}
      - run: cargo check --package labraft
      - run: |
          code=0
          cargo lab test >grades.txt || code=$?
          { echo '```'; cat grades.txt; echo '```'; } >>"$GITHUB_STEP_SUMMARY"
          # Failing tests are expected while you work. Any other error fails the workflow.
          # To fail it unless you have full points, add a step that runs `cargo test`.
          [ "$code" -le 1 ]
