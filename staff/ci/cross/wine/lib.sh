# The Windows machine of the steps `windows` and `windows-journey`: Wine, and a C runtime in C:\runtime.
# shellcheck shell=bash
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

# Under Debian 12's Wine 8, rustc.exe never returns from running the linker. So Wine 10 comes from Debian 13, whose /usr
# replaces this machine's for Wine's processes only.
need_wine() {
    local usr=$tools/wine-10 program
    [ "$(id -u)" = 0 ] || fail "this step needs root, to mount a folder in a namespace of its own"
    if [ ! -d "$usr" ]; then
        need debootstrap
        echo "installing Wine 10" >&2
        debootstrap --variant=minbase --include=wine,wine64,git trixie "$work/debian" >"$work/debian.log" ||
            fail "$(tail "$work/debian.log")" "Debian 13 cannot be installed"
        mkdir -p "$tools"
        rm -rf "$usr.partial"
        mv "$work/debian/usr" "$usr.partial"
        mv "$usr.partial" "$usr"
    fi
    mkdir "$work/bin"
    for program in wine wineserver; do
        # shellcheck disable=SC2016
        printf '#!/bin/bash\nexec unshare --mount sh -c %q %q "$@"\n' \
            'mount --bind "$0" /usr && PATH=/usr/bin exec '"$program"'-stable "$@"' "$usr" >"$work/bin/$program"
        chmod +x "$work/bin/$program"
    done
    PATH=$work/bin:$PATH
}

# Starts a new machine, whose drive C: is the folder $drive. It ends with the script.
start_wine() {
    need_wine
    need x86_64-w64-mingw32-gcc gcc-mingw-w64-x86-64-win32
    export WINEPREFIX=$work/wine WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml=;winedbg.exe=d' LC_ALL=C.UTF-8
    drive=$WINEPREFIX/drive_c
    mkdir -p "$drive/runtime"
    (cd "$drive/runtime" && "$root/staff/ci/cross/wine/runtime")
    # Wine's background processes inherit the output of the first program, and would keep a test's pipes open.
    wineserver --persistent >"$work/wine.log" 2>&1
    trap stop_wine EXIT
    wine wineboot >>"$work/wine.log" 2>&1
}

stop_wine() {
    wineserver --kill || true
    wineserver --wait
    clean_up
}
