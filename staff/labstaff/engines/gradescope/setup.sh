#!/usr/bin/env bash
# Builds Gradescope's grading image from the archive that `package` writes. A mistake in the settings fails this build,
# before any student submits.
set -euo pipefail
root=${AUTOGRADER:-/autograder}
PATH=$PATH:$HOME/.cargo/bin
fail() {
    echo "$1" >&2
    exit 2
}
[ -s "$root/source/secret" ] || fail "no secret; write the archive with staff/labstaff/engines/gradescope/package"
# shellcheck source=settings
source "$root/source/settings"
[[ $penalties =~ ^(yes|no)$ ]] || fail "settings: penalties must be yes or no"
[[ $visibility =~ ^(after_published|after_due_date|visible)$ ]] ||
    fail "settings: visibility must be after_published, after_due_date or visible"

if ! hash bwrap cc curl jq 2>/dev/null; then
    apt-get update
    apt-get install -y --no-install-recommends bubblewrap build-essential ca-certificates curl jq
fi
hash cargo 2>/dev/null || curl -sSf https://sh.rustup.rs | sh -s -- -y --profile minimal

# Grade a sample submission, so that the kit is built before the first student submits. The reference runs on every seed
# here, so that no student waits for the control. A test that it fails gets a warning in this build's log.
mkdir -p "$root/sample/skeleton"
cd "$root/source/kit"
cp labraft/src/raft.rs "$root/sample/skeleton/"
cargo lab grade "$root/sample" "${arguments[@]}" --allow-unsandboxed --control all \
    --secret "$root/source/secret" --out "$root/sample-results"
rm -r "$root"/{sample,sample-results}
