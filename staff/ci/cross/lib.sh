# Helpers for the checks of other platforms and Rust versions.
# shellcheck shell=bash
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

# conda-forge has the standard libraries of all three platforms only for some versions.
cross_version=1.94.0
# The stages whose runs are compared across platforms.
stages=(2a 3a)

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

# Prints the flags with which rustc links for macOS without Apple's SDK: its libraries are empty stubs.
macos_link_flags() {
    local stubs=$target/cross/macos-stubs library
    mkdir -p "$stubs"
    for library in System c m iconv; do
        printf '%s\n' '--- !tapi-tbd' 'tbd-version: 4' 'targets: [ arm64-macos, x86_64-macos ]' \
            "install-name: /usr/lib/lib$library.dylib" '...' >"$stubs/lib$library.tbd"
    done
    echo "-L$stubs -Clink-arg=-undefined -Clink-arg=dynamic_lookup"
}

# runs: grades $stages on two seeds, and prints each run with its trace hash and metrics.
runs() {
    grade_reference "${stages[@]}" --seeds 2 |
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

# expect_report HAZARD PATTERN: with this mistake from `hazards.rs`, a test fails with a matching report.
expect_report() {
    HAZARD=$1 expect_exit 1 "$lab" test 2a::vote_table --solution --seeds 1 --json >"$work/grades.json"
    jq -r '.tests[].report' "$work/grades.json" >"$work/report"
    tr -s ' \n' ' ' <"$work/report" | grep "$2" >/dev/null ||
        fail "$(<"$work/report")" "the report on '$1' does not match: $2"
    echo "$1 is reported"
}

# check_hazards [--without-lines]: adds `hazards.rs` to the reference in the current folder, and checks the verdicts.
check_hazards() {
    local option=${1:-} file=staff/solutions/raft/election.rs hazard
    sed '/fn request_vote(/a hazard();' "$root/$file" | cat - "$root/staff/ci/cross/hazards.rs" >"$file"
    # at_line TEXT: prints a pattern for a reference to the first line with this text.
    at_line() {
        [ "$option" = --without-lines ] || printf ' at %s:%s:' "$file" "$(grep -nF -m1 "$1" "$file" | cut -d: -f1)"
    }

    HAZARD=harmless grade_reference 2a::vote_table --seeds 1 >/dev/null
    for hazard in sleep sleep_and_lock sleep_forever; do
        expect_report "$hazard" " std::thread::sleep blocks all servers.*$(at_line "\"$hazard\" =>")"
    done
    expect_report spawn " std::thread::spawn starts a real thread.*$(at_line '"spawn" =>')"
    expect_report condvar "is blocked by something outside the simulation,\?$(at_line wait_timeout)"
    expect_report park "is blocked by something outside the simulation,\?$(at_line park_timeout)"
    expect_report memory "exceeded its memory limit.* handler',\?$(at_line '"memory" =>')"
    expect_report loop "is in an endless loop"
}
