//! Tests of which additions to the kit count as answers.

use std::sync::LazyLock;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use lab::os::archive::gzip;
use labgrading::text::utf16;
use labrelease::student_kit;

use super::*;
use crate::class::tests::samples::{RAFT, from_windows, kit, kit_file, tar_gz, zip};

const GOOD: &str = "staff/variants/sleeping_ticker/raft.rs";

/// An answer that resembles none of the staff's.
const OWN: &str = "fn request_vote(&self, mut args: RequestVoteArgs) -> RequestVoteReply {
    let granted = ballot(&self.me, &mut args).is_ok();
    RequestVoteReply { vote_granted: granted, term: latest(self.me) }
}
";

const LOCK: &str = "let mut state = self.state.lock();\n";

const HELPERS: &str = "fn majority(servers: usize) -> usize { servers / 2 + 1 }
fn describe(log: &[Entry]) -> String {
    log.iter().map(|entry| entry.term.to_string()).collect::<Vec<_>>().join(\" \")
}
";

static STUDENT_KIT: LazyLock<Files> = LazyLock::new(|| student_kit::files(kit().root()).unwrap());

fn text(path: &str) -> String {
    String::from_utf8(kit_file(path)).unwrap()
}

fn prefixed(prefix: &str, code: &str) -> String {
    code.lines().map(|line| format!("{prefix}{line}\n")).collect()
}

/// The refusal of a kit in which this file was added or replaced; empty if there is none.
fn refusal_with(path: &str, content: impl AsRef<[u8]>, requested: &Requested) -> String {
    static UNCHANGED: LazyLock<Detector> = LazyLock::new(|| detector(&kit(), &STUDENT_KIT).unwrap());
    let file = Files::from([(path.into(), content.as_ref().into())]);
    let changed = STUDENT_KIT.contains_key(path).then(|| {
        let files = STUDENT_KIT.clone().into_iter().chain(file.clone()).collect();
        detector(&kit(), &files).unwrap()
    });
    check(changed.as_ref().unwrap_or(&UNCHANGED), &Contents::of(&file), requested, false)
        .err()
        .unwrap_or_default()
}

fn refusal(path: &str, content: impl AsRef<[u8]>) -> String {
    refusal_with(path, content, &Requested::default())
}

#[test]
fn every_file_of_every_known_answer_is_found() {
    for file in designs(&kit()).unwrap().into_values().flatten() {
        assert!(refusal("handouts/notes", &file.text).contains(" has code from staff/"), "{}", file.path);
    }
}

#[test]
fn a_copy_is_found_in_any_form() {
    let (good, server) = (text(GOOD), text("staff/solutions/kv/server.rs"));
    let code = Vec::from_iter(good.lines().filter_map(|line| line.split("//").next()));
    let base64 = STANDARD.encode(gzip(good.as_bytes()));
    let wrapped = base64.as_bytes().chunks(76).collect::<Vec<_>>().join(&b"\r\n"[..]);
    let excerpt = text("staff/solutions/raft/election.rs");
    let excerpt = excerpt.lines().skip_while(|line| !line.contains("let may_vote")).take(6);
    let html =
        server.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace("let", "<b>let</b>");
    let cases: [(&str, Vec<u8>); 17] = [
        ("labraft/src/raft.txt", from_windows(good.as_bytes())),
        ("labraft/examples/mine.rs", code.join(" ").into()),
        (
            "tests/raft_2a/mine.rs",
            good.replace("state", "s").replace("term", "epoch").replace("Raft", "Node").into(),
        ),
        (RAFT, (text(RAFT) + &prefixed("// ", &good)).into()),
        (RAFT, format!("{}/*\n{good}*/\n", text(RAFT)).into()),
        ("labkv/src/lib.rs", (text("labkv/src/lib.rs") + &prefixed("/// ", &server)).into()),
        (
            "handouts/src/hints.md",
            format!("A hint:\n\n```rust\n{}\n```\n", Vec::from_iter(excerpt).join("\n")).into(),
        ),
        ("handouts/lab4.md", prefixed("> ", &text("staff/solutions/shard/controller.rs")).into()),
        ("handouts/a.patch", kit_file("staff/steps/2b-4-matched.patch")),
        ("handouts/a.json", serde_json::to_vec(&server).unwrap()),
        ("handouts/a.html", format!("<pre>{html}</pre>").into()),
        ("handouts/a.txt", utf16(&good)),
        ("handouts/a.txt", [b"// J\xf6rg\n", good.as_bytes()].concat()),
        ("handouts/a.txt", [b"Attachment\r\n", &wrapped[..]].concat()),
        ("handouts/a.png", zip(&[("target/x", good.as_bytes())])),
        ("handouts/a.trace", gzip(good.as_bytes())),
        ("handouts/a.tgz", tar_gz(&[("b.zip", &zip(&[("c", server.as_bytes())]))])),
    ];
    for (number, (path, content)) in cases.into_iter().enumerate() {
        let refusal = refusal(path, content);
        assert!(refusal.contains(path) && refusal.contains(" has code from staff/"), "{number}: {refusal}");
    }
}

#[test]
fn an_unknown_answer_is_found_by_what_it_defines() {
    let body = OWN.lines().skip(1).take(2).collect::<Vec<_>>().join("\n");
    let before_todo =
        |code: &str| text(RAFT).replace("todo!(\"2A: grant", &format!("{code}\ntodo!(\"2A: grant"));
    for (path, content) in [
        ("handouts/a.md", format!("```\n{OWN}```\n")),
        ("tests/a.txt", format!("impl RaftHandlers for Raft {{\n{OWN}fn append_entries() {{ todo!() }} }}")),
        (RAFT, text(RAFT) + &prefixed("// ", OWN)),
        (RAFT, before_todo(&prefixed("// ", &body))),
        (RAFT, before_todo(&format!("/* {body} */"))),
        (RAFT, before_todo(&body)),
    ] {
        assert!(refusal(path, &content).contains(" has code for `request_vote` (2A)\n"), "{content}");
    }
    for name in ["RaftServer", "labkv::KvClient", "KvLock", "ShardService"] {
        let refusal = refusal("tests/a.rs", format!("\nimpl<T> {name} for Mine<T> {{ fn get() {{}} }}"));
        assert!(refusal.contains("tests/a.rs\n    line 2 implements `"), "{name}: {refusal}");
    }
}

#[test]
fn a_part_of_an_unknown_answer_is_found() {
    let helper = format!("impl Raft {{\n{}}}", OWN.replace("request_vote", "on_vote"));
    assert!(refusal("labraft/src/raft_2025/election.rs", helper).contains(" has code for `on_vote`\n"));
    let client = "impl KvClient for Client {
        fn get(&self, key: &str) -> String {
            for server in self.servers.iter().cycle() { if let Some(value) = ask(server, key) { return value; } }
            todo!(\"cannot happen\")
        }
    }";
    assert!(refusal("tests/client.txt", client).contains(" implements `KvClient`\n"));
    for (path, skeleton) in STUDENT_KIT.iter().filter(|(path, _)| lab::students::is_graded(path)) {
        assert_eq!(refusal(&format!("{path}.bak"), skeleton), "");
    }
}

#[test]
fn results_are_not_released() {
    for file in ["ann.json", "grades.json", "secret.txt"] {
        let refusal = refusal("handouts/old", kit_file(&format!("staff/released/grades/{file}")));
        assert!(refusal.contains("students' grades"), "{file}: {refusal}");
    }
}

#[test]
fn what_cannot_be_read_is_not_released_unchecked() {
    for content in
        [&b"7z\xbc\xaf\x27\x1c"[..], b"# v2 git bundle\n", &zip(&[("a/.git/objects/ab/c", b"\x78\x01")])]
    {
        assert!(refusal("handouts/old", content).contains("cannot be checked"));
    }
}

#[test]
fn a_courses_own_files_are_not_answers() {
    let advice = "// Read the rules for all servers first (Figure 2), and note which of them apply here,\n\
                  /* then decide what the reply should be when the term of the request is stale. */\n\
                  let mut state = self.state.lock();\ntodo!(\"2A: grant";
    for (path, content) in [
        (RAFT, text(RAFT).replace("todo!(\"2A: grant", advice).into()),
        ("tests/helper.rs", format!("impl Probe {{\n{OWN}}}").into()),
        (RAFT, (text(RAFT) + HELPERS).into()),
        (
            RAFT,
            text(RAFT)
                .replace(
                    "todo!(\"2A: grant",
                    &format!("{LOCK}state.observe_term(args.term);\ntodo!(\"2A: grant"),
                )
                .into(),
        ),
        (
            "handouts/outline.md",
            format!(
                "{}\n{LOCK}RequestVoteReply {{ term: ..., vote_granted: ... }}\n}}",
                OWN.lines().next().unwrap()
            )
            .into(),
        ),
        ("handouts/staff.csv", b"Name,Email,Office\nA,a@example.edu,1\n".to_vec()),
        ("handouts/skeleton.txt", kit_file(RAFT)),
        ("handouts/a.md", b"Add it to `impl RaftServer for Raft`:\n```\nfn a() {}\n```".to_vec()),
        ("handouts/slides.pptx", zip(&[("slide1.xml", b"<p>Raft</p>")])),
        ("labtoy/tests/toy_9a.rs", kit_file("staff/labstaff/tests/kits/toy/labtoy/tests/toy_9a.rs")),
    ] {
        assert_eq!(refusal(path, content), "");
    }
}

#[test]
fn only_the_requested_paths_may_have_answers() {
    let requested = Requested::parse("# Ours\r\n\r\n./tests/double.rs\r\nhandouts\\week3/ \n");
    let is_released = |path| refusal_with(path, OWN, &requested).is_empty();
    let paths = ["tests/double.rs", "handouts/week3/a.md", "tests/double.rs.txt", "handouts/week30.md"];
    assert_eq!(paths.map(is_released), [true, true, false, false]);
}

#[test]
fn gradebooks_are_not_released() {
    for table in [
        "name,status,points,max_points,2a,note\nann,graded,1,1,1,\n",
        "\u{feff}Student;ID;Labs\r\n    Points Possible;;100\r\n",
        "First name\tLast name\tAssignment: Lab 2 (Real)\nA\tB\t-\n",
    ] {
        for content in [table.into(), utf16(table)] {
            assert!(refusal("handouts/a.txt", content).contains("students' grades"), "{table}");
        }
    }
}

/// The model solution after each stage.
fn stages() -> Vec<String> {
    lab::kit::answers::Model::parse(&text(&format!("staff/answers/{RAFT}"))).unwrap().after_each_stage()
}

#[test]
fn each_stage_of_the_model_solution_is_an_answer() {
    for module in lab::students::modules() {
        let model = lab::kit::answers::Model::parse(&text(&format!("staff/answers/{module}.rs"))).unwrap();
        for version in model.after_each_stage() {
            assert_ne!(refusal(&format!("{module}.rs"), &version), "", "{version}");
            assert_ne!(refusal("handouts/notes.md", format!("```\n{version}```\n")), "", "{version}");
        }
    }
}

#[test]
fn a_single_answer_of_an_optional_stage_is_found_in_a_chapter() {
    for (module, functions) in [
        ("labraft/src/raft", &["read_index", "change_configuration"][..]),
        ("labkv/src/server", &["read_locally", "swap"]),
        ("labkv/src/lock", &["acquire", "renew"]),
        ("labshard/src/controller", &["divide", "change"]),
        ("labshard/src/shards", &["prepare", "decide"]),
        ("labshard/src/shard_client", &["transact", "attempt"]),
    ] {
        let model = lab::kit::answers::Model::parse(&text(&format!("staff/answers/{module}.rs"))).unwrap();
        let items = lab::lint::items(&model.after_each_stage().pop().unwrap()).unwrap();
        for function in functions {
            let item = items.iter().find(|item| item.text.contains(&format!("fn {function}("))).unwrap();
            assert_ne!(refusal("handouts/notes.md", format!("```\n{}\n```\n", item.text)), "", "{function}");
        }
    }
}

#[test]
fn an_entry_covers_only_what_was_reviewed() {
    let stages = stages();
    let chapter = format!("```\n{OWN}```\n");
    for (path, reviewed, beyond) in [
        (RAFT, &stages[0], stages[1].clone()),
        (RAFT, &stages[0], stages[0].clone() + &OWN.replace("request_vote", "decide")),
        ("handouts/a # b.md", &chapter, chapter.clone() + &text("staff/solutions/raft/election.rs")),
        ("handouts/a.md", &chapter, chapter.replace("let granted", "step_down(); let granted")),
        ("handouts/a.md", &chapter, chapter.clone() + "<!-- release: omit start -->"),
    ] {
        let refusal = refusal(path, reviewed);
        let requested = Requested::parse(refusal.split_once("allow.txt:").unwrap().1);
        assert_eq!(
            refusal_with(path, from_windows(format!("// Read this.\n{reviewed}").as_bytes()), &requested),
            ""
        );
        assert_ne!(refusal_with(path, beyond, &requested), "");
        assert_ne!(refusal_with("handouts/elsewhere.md", reviewed, &requested), "");
    }
}

/// The files are from commit 8caa800c.
#[test]
fn a_released_entry_still_covers_its_code() {
    let (path, chapter) = ("handouts/src/debugging.md", text("staff/released/reviewed/debugging.md"));
    let requested = Requested::parse(&text("staff/released/reviewed/release-allow.txt"));
    assert_ne!(refusal(path, &chapter), "");
    assert_eq!(refusal_with(path, &chapter, &requested), "");
}

#[test]
fn a_blanket_exception_names_all_that_it_releases() {
    let files = Files::from([
        (RAFT.into(), stages().remove(2).into()),
        ("handouts/a.md".into(), b"<!-- release: omit start -->\n<!-- release: omit stop -->".into()),
        ("handouts/old.json".into(), kit_file("staff/released/grades/grades.json")),
    ]);
    let (detector, requested) =
        (detector(&kit(), &STUDENT_KIT).unwrap(), Requested::parse("handouts\nlabraft"));
    assert!(check(&detector, &Contents::of(&files), &requested, false).is_err());
    let warning = check(&detector, &Contents::of(&files), &requested, true).unwrap().replace("\n      ", " ");
    for part in
        ["`get_state` (2A)", "`start` (2B)", "`persist` (2C)", "line 2 has a marker", "students' grades"]
    {
        assert!(warning.contains(part), "{part}: {warning}");
    }
}
