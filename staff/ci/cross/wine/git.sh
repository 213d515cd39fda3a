# The Linux half of git.c: runs the job in the file $1, with the line ends that Git for Windows installs by default.
# shellcheck shell=bash
mapfile -d '' words <"$1"
(cd "${words[0]}" && git -c core.autocrlf=true "${words[@]:1}") </dev/null >"$1.out" 2>"$1.err"
echo $? >"$1.draft"
mv "$1.draft" "$1.code"
