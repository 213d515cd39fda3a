# Helpers for scripts that drive `cargo lab watch` in tmux. Source lib.sh first.
# shellcheck shell=bash
need tmux

terminal() { tmux -S "$work/tmux" -f /dev/null "$@"; }
press() { terminal send-keys "$@"; }

# await DESCRIPTION COMMAND...: waits until the command succeeds.
await() {
    local deadline=$((SECONDS + 600))
    until "${@:2}"; do
        [ "$SECONDS" -lt "$deadline" ] || fail "$(terminal capture-pane -p)" "timed out waiting for: $1"
        sleep 0.1
    done
    echo "ok: $1"
}

screen_matches() {
    terminal capture-pane -p >"$work/screen"
    for pattern; do
        if ! grep -qE -- "$pattern" "$work/screen"; then
            ! grep -q '^exit code' "$work/screen" || fail "$(<"$work/screen")" "watch has exited; expected: $*"
            return 1
        fi
    done
}

# expect PATTERN...: waits until one screen matches all of them.
expect() { await "$*" screen_matches "$@"; }
