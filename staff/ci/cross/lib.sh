# Helpers for the checks of other platforms and Rust versions.
# shellcheck shell=bash
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

# conda-forge has the standard libraries of all three platforms only for some versions.
cross_version=1.94.0

# use_rust VERSION [PLATFORM...]: switches to that toolchain, which comes from conda-forge, and to its own target folder.
use_rust() {
    local toolchain=$tools/rust-$1${2:+-$2} libraries=("$(rustc --print host-tuple)" "${@:2}")
    if [ ! -x "$toolchain/bin/cargo" ]; then
        command -v micromamba >/dev/null || fail "micromamba is missing; it installs Rust $1 for this check"
        echo "installing Rust $1" >&2
        libraries=("${libraries[@]/#/rust-std-}")
        from_conda "$toolchain" --no-deps "rust=$1" "${libraries[@]/%/=$1}"
    fi
    export PATH=$toolchain/bin:$PATH CARGO=$toolchain/bin/cargo CARGO_TARGET_DIR=$target/cross/$1
}

# runs: grades 2A and 3A on two seeds, and prints each run with its trace hash and metrics.
runs() {
    grade_reference 2a 3a --seeds 2 |
        jq -c '.[] | .id as $id | .seeds[] | select(.trace_hash) | [$id, .seed, .trace_hash, .measures]'
}

# Records the runs on this machine, for `cross_compile_for`.
native_runs() {
    need jq
    build_lab
    runs >"$work/native"
    [ -s "$work/native" ] || fail "no run has a trace hash"
}

# cross_compile_for PLATFORM RUNNER: from now on, $lab builds the tests for PLATFORM, and runs them with the emulator RUNNER.
# Fails unless the reference produces the same runs there as on this machine.
cross_compile_for() {
    use_rust "$cross_version" "$1"
    export CARGO_BUILD_TARGET=$1 LAB_TEST_RUNNER=$2
    runs >"$work/emulated"
    diff "$work/native" "$work/emulated" || fail "these runs differ on $1"
    echo "$(wc -l <"$work/native") runs on $1 have the same trace hashes and metrics as on this machine"
}
