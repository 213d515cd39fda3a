#!/usr/bin/env bash
# Builds Gradescope's grading image. The archive contains this file, run_autograder, and the kit in the folder `kit`:
#   cp -r staff/labstaff/engines/gradescope autograder && git archive --prefix=autograder/kit/ HEAD | tar x
#   (cd autograder && zip -qr ../autograder.zip .)
set -euo pipefail
apt-get update
apt-get install -y --no-install-recommends bubblewrap build-essential ca-certificates curl
curl -sSf https://sh.rustup.rs | sh -s -- -y --profile minimal
# Grade a sample submission, so that the kit is built before the first student submits.
mkdir -p /autograder/sample/skeleton
cp /autograder/source/kit/labraft/src/raft.rs /autograder/sample/skeleton/
cd /autograder/source/kit
"$HOME/.cargo/bin/cargo" lab grade /autograder/sample --out /autograder/sample-results
