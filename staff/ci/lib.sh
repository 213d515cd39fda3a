# Helpers for the CI scripts. Sourcing this file enables strict mode, changes to the root of the checkout, and
# creates the temporary folder $work. On exit, that folder is removed and the script's background jobs are killed.
# shellcheck shell=bash
set -euo pipefail
shopt -s inherit_errexit
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)
cd "$root"
target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
# Installed tools, each in a folder of its own. All checkouts share them, because one takes minutes to compile.
tools=${XDG_CACHE_HOME:-$HOME/.cache}/raftlab/ci-tools
work=$(mktemp -d)
lab=
# The last release. What its users could have written from its manual must still work.
release=c72fb099

clean_up() {
    # shellcheck disable=SC2046
    kill $(jobs -pr) 2>/dev/null || true
    wait
    rm -rf "$work"
}
trap clean_up EXIT

fail() {
    printf '%s\n' "$@" >&2
    exit 1
}

# expect_exit CODE COMMAND...: runs a command, which must exit with CODE.
expect_exit() {
    local code=0
    "${@:2}" || code=$?
    [ "$code" -eq "$1" ] || fail "exit code $code instead of $1: ${*:2}"
}

# expect_json FILE CONDITION [JQ_OPTION...]: FILE must contain one JSON value that satisfies the jq condition.
expect_json() {
    need jq
    jq --exit-status --slurp "${@:3}" "length == 1 and (.[0] | $2)" "$1" >/dev/null ||
        fail "$(basename "$1") does not satisfy:" "  $2" "It begins:" "$(head -c 2000 "$1")"
}

# expect_not_started GRADES STAGE CRATE: the grades (`cargo lab test --json`) list exactly the tests on standard input
# as not started, and the first of them points to a `todo!` of STAGE in CRATE.
expect_not_started() {
    # shellcheck disable=SC2016
    expect_json "$1" '[.tests[] | select(.class == "not-started")]
        | (map(.id) | sort) == ($ids | split("\n") | sort)
        and (.[0].report | test($crate + "/src/[a-z_]+[.]rs:[0-9]+") and contains($stage + ": "))' \
        --arg ids "$(cat)" --arg stage "$2" --arg crate "$3"
}

# grade_reference ARGUMENT...: grades the reference, which must pass. Prints the grades of its tests as a JSON array.
# Uses $lab if `build_lab` has built it, so that a later change of toolchain affects only the tests.
grade_reference() {
    local grades code=0 command=(cargo --quiet lab)
    [ -z "$lab" ] || command=("$lab")
    grades=$("${command[@]}" test --solution --json "$@") || code=$?
    [ "$code" -eq 0 ] || fail "$(jq -r '.tests[].report // empty' <<<"$grades")" "failed: cargo lab test --solution $*"
    jq .tests <<<"$grades"
}

# grade_all_stages ARGUMENT...: grades all stages, optional ones included.
grade_all_stages() {
    local stages
    mapfile -t stages < <(awk -F'"' '/^\[\[/ { is_stage = /stage/ } is_stage && /^id = / { print $2 }' tests/catalog.toml)
    grade_reference "${stages[@]}" "$@"
}

# wait_until PROCESS COMMAND...: polls until the command succeeds. Fails if the process exits first.
wait_until() {
    until "${@:2}"; do
        kill -0 "$1" 2>/dev/null || fail "process $1 exited while waiting for: ${*:2}"
        sleep 0.1
    done
}

# need PROGRAM [PACKAGE...]: installs a missing program from Debian packages, by default the package of the same name.
need() {
    command -v "$1" >/dev/null && return
    [ $# -gt 1 ] || set -- "$1" "$1"
    [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || fail "$1 is missing; install it (Debian: ${*:2})"
    echo "installing ${*:2}" >&2
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${@:2}" >/dev/null
}

# from_conda FOLDER ARGUMENT...: installs conda-forge packages into a new folder.
from_conda() {
    micromamba create --quiet --yes --prefix "$1" --override-channels --channel conda-forge "${@:2}" >&2
}

# need_crate NAME VERSION: puts a Rust program on the PATH: prebuilt if micromamba is available, otherwise compiled.
need_crate() {
    local folder=$tools/$1-$2
    [[ "$("$1" --version 2>/dev/null) " != "$1 $2 "* ]] || return 0
    if [ ! -x "$folder/bin/$1" ]; then
        echo "installing $1 $2" >&2
        # Some programs optimize their dependencies even in a debug build, which takes several times as long.
        { command -v micromamba >/dev/null && from_conda "$folder" "$1=$2"; } ||
            cargo install --quiet --locked --debug --root "$folder" "$1@$2" \
                --config 'profile.dev.package."*".opt-level=0' --config profile.dev.debug=false
    fi
    PATH=$folder/bin:$PATH
}

# The version is pinned, because another one may render pages differently.
need_mdbook() { need_crate mdbook 0.5.2; }

# need_npm FOLDER PACKAGE@VERSION...: makes libraries available to Node.js.
need_npm() {
    need npm nodejs npm
    export NODE_PATH=$tools/$1/node_modules
    [ "$(cat "$tools/$1/installed" 2>/dev/null)" != "${*:2}" ] || return 0
    echo "installing ${*:2}" >&2
    mkdir -p "$tools/$1"
    npm install --loglevel error --no-fund --no-audit --prefix "$tools/$1" "${@:2}" >/dev/null
    echo "${*:2}" >"$tools/$1/installed"
}

# Builds the checkout's `cargo lab` as $lab, which can then run in a copy of the kit without being rebuilt there.
build_lab() {
    cargo build --quiet --locked --package labstaff --package labmaintain
    lab=$target/debug/labmaintain
}

# copy_checkout FOLDER: copies the checkout, with uncommitted changes. File times are kept, because cargo compares them.
copy_checkout() {
    mkdir -p "$1"
    git -C "$root" ls-files -z --cached --others --exclude-standard |
        tar -c -C "$root" --format=posix --ignore-failed-read --null -T - | tar -x -C "$1"
}

# release_from_lab LAB FOLDER: releases the kit of a course that starts at LAB. It needs `build_lab`.
release_from_lab() (
    copy_checkout "$work/starting"
    cd "$work/starting"
    { echo "first_lab = \"$1\"" && grep -v '^first_lab' "$root/tests/catalog.toml"; } >tests/catalog.toml
    CARGO_TARGET_DIR=$target "$lab" release "$2" >/dev/null
)

# commit_checkout FOLDER: copies the checkout into a new repository. From then on, Git ignores this machine's settings.
commit_checkout() {
    export GIT_CONFIG_GLOBAL=$work/gitconfig GIT_CONFIG_NOSYSTEM=1
    printf '%s\n' '[user]' 'name = CI' 'email = ci@example.com' '[safe]' "directory = $root" >"$GIT_CONFIG_GLOBAL"
    copy_checkout "$1"
    git -C "$1" init --quiet
    git -C "$1" add --all
    git -C "$1" commit --quiet --message "The checkout"
}

# expect_text FILE TEXT...: FILE must contain each text.
expect_text() {
    local text
    for text in "${@:2}"; do
        grep -qF -- "$text" "$1" || fail "$(basename "$1") lacks: $text" "It ends:" "$(tail -c 3000 "$1")"
    done
}

# seed_target FOLDER: creates a target folder with the checkout's libraries and build scripts. With `copy_checkout`,
# cargo then compiles only what the copy changes.
seed_target() {
    local copy
    copy=$(realpath -m "$1")
    (cd "$root" && CARGO_TARGET_DIR=$target cargo run --quiet --locked --package labstaff --bin seed-target -- "$target" "$copy")
}

# seed_copy KIT TARGET: seeds a persistent copy of the kit, unless it already exists. The caller keeps it up to date.
seed_copy() {
    [ ! -e "$1" ] && [ ! -e "$2/debug" ] || return 0
    copy_checkout "$1"
    rm -rf "$2"
    seed_target "$2"
}

# expect_no_changes ARGUMENT...: runs a `cargo lab` command that regenerates files, in a copy of the checkout. Fails if
# any of them is out of date.
expect_no_changes() {
    build_lab
    rm -rf "$work"/{committed,generated}
    copy_checkout "$work/committed"
    cp -a "$work/committed" "$work/generated"
    (cd "$work/generated" && CARGO_TARGET_DIR=$target "$lab" "$@")
    (cd "$work" && diff -ru committed generated) || fail "these files are out of date; run:" "  cargo lab $*"
}

# start_cluster COMMAND...: starts a real cluster with its data in $data, and waits until it is up. Its ports start at
# $port. The command fails if one of them is taken; in that case, set PORT.
start_cluster() {
    port=${PORT:-17100} data=$work/cluster
    : >"$work/cluster.log"
    "$@" --port "$port" --data "$data" >"$work/cluster.log" &
    supervisor=$!
    wait_until "$supervisor" grep -q "Ctrl-C stops" "$work/cluster.log"
}

# stop_cluster COMMAND...
stop_cluster() {
    "$@" --data "$data" stop
    wait "$supervisor"
}

# redis SERVER COMMAND: prints the last line of the reply. redis-cli may not be installed.
redis() {
    exec 3<>"/dev/tcp/127.0.0.1/$((port + $1))"
    printf '%s\r\nQUIT\r\n' "$2" >&3
    tr -d '\r' <&3 | sed '$d' | tail -1
}
