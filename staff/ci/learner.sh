# Helpers for scripts that take the course by pasting its answers. Source lib.sh first.
# shellcheck shell=bash

# Creates $work/kit, with the skeletons and the answers, and changes to it.
enter_kit_with_answers() {
    build_lab
    "$lab" release "$work/released" --with-answers >/dev/null
    # A copy of the checkout can reuse its build results, which a student kit cannot.
    copy_checkout "$work/kit"
    cp "$work"/released/kit-{answers,files}.tar "$work/kit"
    seed_target "$work/target"
    export CARGO_TARGET_DIR=$work/target
    cd "$work/kit"
}

# paste_answer FILE ANSWER: prints FILE with the items of ANSWER in it. An item replaces the one of the same name, or is
# added to its `impl` block, or to the end of the file. Like a learner, this knows only the printed text.
paste_answer() {
    awk '
        function add(block,   n) {
            for (n = 1; n <= count; n++)
                if (keys[n] in answer && blocks[n] == block) { printf "\n%s", answer[keys[n]]; delete answer[keys[n]] }
        }
        FNR == 1 { is_answer = NR == 1 }
        item == "" && /^(\/\/ |\/\/!|$)/ { if (!is_answer) print; next }
        { item = item $0 "\n" }
        /^impl[ <]/ { header[block = $0] = item; if (!is_answer) printf "%s", item; item = ""; next }
        block != "" && /^}/ { if (!is_answer) { add(block); print }; block = item = ""; next }
        name == "" && match($0, /^ *(pub )?(fn|struct|enum|const|type) [A-Za-z_]+|^use .*/) { name = substr($0, 1, RLENGTH) }
        block == "" ? /^}|^[a-z].*(;|{})$/ : /^    }|^    type .*;$/ {
            # The first line of a long import does not tell it from others.
            key = block SUBSEP (name ~ /^use / ? item : name)
            if (is_answer) { answer[keys[++count] = key] = item; blocks[count] = block }
            else { printf "%s", (key in answer) ? answer[key] : item; delete answer[key] }
            item = name = ""
        }
        END {
            add("")
            for (n = 1; n <= count; n++) if (keys[n] in answer) { printf "\n%s", header[blocks[n]]; add(blocks[n]); print "}" }
        }
    ' "$2" "$1"
}

# draft_task STAGE TASK: writes each file that the task changes, with the answer in it, to the same path under
# $work/pasted. Sets $files to those paths.
draft_task() {
    local file
    "$lab" answer "$1" "$2" >"$work/answers"
    mapfile -t files < <(sed -n 's|^// The answer to .* in \(.*\)\.$|\1|p' "$work/answers")
    for file in "${files[@]}"; do
        awk -v end="$file." '/^\/\/ The answer to / { is_wanted = $NF == end } is_wanted' "$work/answers" >"$work/answer"
        mkdir -p "$work/pasted/${file%/*}"
        paste_answer "$file" "$work/answer" >"$work/pasted/$file"
    done
}

# write_tasks STAGE TASK...: pastes these answers.
write_tasks() {
    local task file
    for task in "${@:2}"; do
        draft_task "$1" "$task"
        for file in "${files[@]}"; do cp "$work/pasted/$file" "$file"; done
    done
}

# Makes the current folder a new kit again: with the skeletons, and without grades or backups.
start_over() {
    local file
    rm -rf .raftlab "$CARGO_TARGET_DIR/lab/status.json"
    for file in staff/answers/*/src/*.rs; do cp "$work/released/${file#staff/answers/}" "${file#staff/answers/}"; done
}

# Prints the stage, the task and the ID of each checkpoint, in the order of the tasks.
checkpoints() {
    awk -F'"' '
        /^\[\[/ { is_stage = /stage/ }
        is_stage && /^id = / { stage = $2 }
        /^checkpoints/, /^\]/ { if (match($0, /task = [0-9]+/)) print stage, substr($0, RSTART + 7, RLENGTH - 7), stage "::" $2 }
    ' tests/catalog.toml | sort -s -k1,1 -k2,2n
}
