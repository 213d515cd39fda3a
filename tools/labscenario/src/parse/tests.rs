//! Tests that scenarios print as they are written, and that a mistake is named.

use labgrading::scenario::BYTES_MAX;

use super::*;

#[test]
fn every_action_prints_as_it_is_written() {
    let text = r#"raftlab scenario 1
seed 7
servers 5
duration 2.5s
latency 1.5ms
snapshots 2
at 0s submit leader "a \"b\" # é"
at 0.000001s crash S4
at 2.004123s after leader saves restart S0
at 1s before S1 saves crash S1
at 1s after S1 sends duplicate S1->S0 RequestVote 1
at 1s after 150ms of leadership crash leader
at 1s pause S1
at 1s resume S1
at 1s isolate S1
at 1s cut leader S2
at 1s heal S1 S2
at 1s heal S1
at 1s heal
at 1s timeout S1
at 1s hold timers
at 1s release timers leader
at 1s drop S0->S1 AppendEntries 3
at 1s hold S1->S0 RequestVote reply 1
at 1s deliver S0->S1 "my kind" 2
at 1s drop original S0->S1 AppendEntries 3
at 1s deliver copy S0->S1 AppendEntries 3
at 1s stall S0 raft.rs:12 for 5ms
at 1s stall S0 raft.rs:start 2 for 5ms
at 1s stall leader Log.rs:7 2 for 1.5s
at 2s finish
at 2s finish with cuts
"#;
    let service = r#"raftlab scenario 1
seed 1
servers 3
clients 2
duration 1s
latency 1ms
limit 100
at 0s put C0 "k" ""
at 0s append C1 "k" "v"
at 0s get C0 "k"
at 0s cut C1 leader
at 0s isolate C0
at 0s heal C0
at 0s hold C1->S2 Get 1
at 0s drop S0->C0 PutAppend reply 1
"#;
    let sharded = r#"raftlab scenario 1
seed 1
stage 4F
groups 3
shards XXXXYYYY
clients 2
duration 1s
latency 1ms
at 0s append C0 "k0"
at 0s transact C1 get "k0" append "k7" expect "k1" ""
at 0s change K1 X Z
at 0s recover K0
at 0s after K0 sends Freeze for shard 7 crash K0
at 0s before C0 receives Prepare reply duplicate it
at 0s deliver held
at 0s restart C0
at 0s cut K0 Y.leader
at 0s drop Z2->K0 Install reply 1
at 0s hold K0->config PutAppend 1
"#;
    let optional = [
        "2F\nservers 5\nvoters 2\nduration 1s\nlatency 1ms\nat 0s read leader\nat 0s add S2\nat 0s remove leader via S1",
        "3D\nservers 3\nclients 1\nduration 1s\nlatency 1ms\nat 0s swap C0 \"k\" \"\" \"v\"",
        "3E\nservers 3\nclients 2\nduration 1s\nlatency 1ms\nat 0s acquire C0\nat 0s write C0\nat 0s pause C0\n\
         at 0s release C1\nat 0s hold C0->resource Resource 2",
    ];
    let optional = optional.map(|rest| format!("raftlab scenario 1\nseed 1\nstage {rest}\n"));
    for text in [text, service, sharded].into_iter().chain(optional.iter().map(String::as_str)) {
        assert_eq!(text.parse::<Scenario>().unwrap().to_string(), text);
    }
}

#[test]
fn other_spellings_mean_the_same() {
    for (written, canonical) in [
        ("At 1 s Crash s0", "at 1s crash S0"),
        ("AT 20 MS AFTER LEADER SAVES Heal All", "at 0.02s after leader saves heal"),
        ("at 1.000S after 50 ms Of Leadership Reconnect S1", "at 1s after 50ms of leadership heal S1"),
        ("at 1s drop S1 -> S0 requestvote Reply 2", "at 1s drop S1->S0 RequestVote reply 2"),
        ("at 1s hold s1→s0 “My kind” 2", r#"at 1s hold S1->S0 "My kind" 2"#),
        ("at 1s submit S0 “A -> #b” # c", r#"at 1s submit S0 "A -> #b""#),
        (r#"at 1s submit S0 "“A”""#, r#"at 1s submit S0 "“A”""#),
        ("at 1s stall s0 labraft/src/raft.rs:9:21 1 FOR 5 ms", "at 1s stall S0 raft.rs:9 for 5ms"),
        ("at 1s Hold Timers all", "at 1s hold timers"),
    ] {
        let scenario: Scenario = format!("Raftlab Scenario 1\nSeed 2\n{written}").parse().unwrap();
        assert_eq!(scenario.steps[0].to_string(), canonical);
    }
}

#[test]
fn comments_blank_lines_and_windows_files_are_accepted() {
    let text = "\u{feff}# why\r\nraftlab scenario 1\r\n\r\n  at 20ms\theal S4# now\r\nservers 5";
    let step = Step::new(Duration::from_millis(20), Action::HealServer(Target::Server(4)));
    let steps = [Step { line: 4, ..step }];
    for line_end in ["\r\n", "\r"] {
        assert_eq!(text.replace("\r\n", line_end).parse::<Scenario>().unwrap().steps, steps);
    }
}

#[test]
fn an_error_names_its_line_and_cause() {
    let error = |text: &str| text.parse::<Scenario>().unwrap_err().to_string();
    assert_eq!(error(""), "line 1: a scenario begins with the line `raftlab scenario 1`");
    assert_eq!(error("raftlab scenario 2"), "line 1: expected format version 1, but found `2`");
    for (body, start) in [
        ("seed 1\nSeed 2", "line 3: `seed` is set twice"),
        ("servers 0", "line 2: `servers` must be between 1 and 7"),
        (
            r#"at 0s submit S0 "C:\dir""#,
            r#"line 2: expected a string in double quotes, but found `"C:\dir"`; in a string, write a backslash as \\"#,
        ),
        ("duration 301s", "line 2: `duration` must be between 1ms and 300s"),
        ("crash S0", "line 2: expected at, seed"),
        ("at -1s heal", "line 2: expected a time"),
        ("at 1 heal", "line 2: expected a time"),
        ("at 1s hold timers S3", "line 2: there is no S3"),
        ("at 1s release S0", "line 2: expected `timers`"),
        ("at 1s stop S0", "line 2: expected submit, crash"),
        ("at 1s crash S0 S1", "line 2: expected the end of the line"),
        ("at 1s after S3 saves heal", "line 2: there is no S3"),
        ("at 1s drop S0->S3 RequestVote 1", "line 2: there is no S3"),
        ("at 1s drop S0->S1 RequestVote 0", "line 2: expected the message's number"),
        ("at 1s before S1 saves crash S0", "line 2: only `crash S1` or `restart S1`"),
        ("at 1s after S1 votes heal", "line 2: expected `saves` or `sends`"),
        ("at 1s after 1s heal", "line 2: expected `of`"),
        ("clients 4", "line 2: `clients` must be between 0 and 3"),
        ("limit 9", "line 2: without clients, use `snapshots`"),
        ("snapshots 2\nclients 1", "line 2: with clients, use `limit`"),
        ("at 1s get C0 \"k\"", "line 2: there is no C0; add a line"),
        ("clients 1\nat 1s drop C1->S0 Get 1", "line 3: there is no C1; the last client is C0"),
        ("clients 1\nat 1s drop S0->C0 Get 1", "line 3: a client sends only requests"),
        ("clients 1\nat 1s submit S0 \"x\"", "line 3: with clients, use `put`"),
        ("clients 1\nat 1s crash C0", "line 3: a crash of a client needs `stage 3E`"),
        ("at 1s crash X0", "line 2: there is no X0; for lab 4, add"),
        ("groups 3", "line 2: `groups` needs a line such as `stage 4b`"),
        ("stage 4a", "line 2: expected one of the stages 2a, 2b"),
        ("stage 4b\nservers 5", "line 3: lab 4 has no `servers`"),
        ("stage 4b\nlimit 100", "line 3: `limit` needs `stage 4C`"),
        ("limit 100\nstage 4d", "line 2: `limit` needs `stage 4F`"),
        ("stage 4e\nlimit 100", "line 3: `limit` needs `stage 4F`"),
        ("stage 2c\nsnapshots 2", "line 3: `snapshots` needs `stage 2D`"),
        ("stage 2b\nat 1s restart S0", "line 3: `restart` needs `stage 2C`"),
        ("stage 2e\nclients 1", "line 3: stage 2E has no clients"),
        ("stage 3e\nclients 0", "line 3: stage 3E needs at least one client"),
        ("stage 3e\nat 1s get C0 \"k\"", "line 3: `get` needs `stage 3A`"),
        ("voters 2", "line 2: `voters` needs `stage 2F`"),
        ("stage 2f\nvoters 6", "line 3: `voters` must be between 1 and 5"),
        ("at 1s read S0", "line 2: `read` needs `stage 2E`"),
        ("at 1s add S2", "line 2: `add` needs `stage 2F`"),
        ("at 1s acquire C0", "line 2: `acquire` needs `stage 3E`"),
        ("clients 1\nat 1s swap C0 \"k\" \"\" \"v\"", "line 3: `swap` needs `stage 3D`"),
        ("clients 1\nat 1s append C0 \"k\"", "line 3: `append` needs a key and a value"),
        ("clients 1\nat 1s finish with cuts", "line 3: `finish with cuts` needs `stage 2B`"),
        ("stage 4b\nat 1s crash X leader", "line 3: X is a group; name one of its servers, such as `X0`"),
        ("stage 4b\nat 1s isolate y", "line 3: Y is a group"),
        ("stage 4b\nat 1s cut X Y", "line 3: X is a group"),
        ("stage 4b\nat 1s crash config", "line 3: the kit simulates `config`"),
        ("stage 4b\nat 1s crash all", "line 3: expected a server, such as `X0` or `X.leader`"),
        ("stage 4b\nshards XY", "line 3: expected the owners of the 8 shards"),
        ("stage 4b\nshards XXXXYYYZ", "line 3: there is no group Z"),
        ("stage 4b\nat 1s change K0 Z", "line 3: there is no Z.leader; add the line `groups 3`"),
        ("stage 4b\nat 1s crash leader", "line 3: there is no leader; in lab 4"),
        ("stage 4b\nat 1s crash X3", "line 3: there is no X3; its group's last server is X2"),
        ("stage 4b\nat 1s crash K0", "line 3: a crash of a controller needs `stage 4C`"),
        ("stage 4d\nat 1s crash C0", "line 3: a crash of a client needs `stage 4E`"),
        ("stage 4e\nat 1s change K0 X", "line 3: `change` needs `stage 4F`"),
        ("stage 4c\nat 1s transact C0 get \"k\"", "line 3: a transaction needs `stage 4D`"),
        ("stage 4d\nat 1s put C0 \"k\" \"v\"", "line 3: from 4D on, the kit chooses the values"),
        ("stage 4b\nat 1s drop it", "line 3: `it` needs a trigger"),
        ("stage 4b\nat 1s after K0 sends Vote drop it", "line 3: expected one of Execute, Freeze"),
        ("clients 2\nat 1s cut C0 C1", "line 3: there is no link between clients"),
        ("at 1s stall S0 for 1s", "line 2: expected a line or a function that takes a lock"),
        ("at 1s stall S0 a.rs:1 for 3s", "line 2: `stall` must be between 1ms and 2s"),
        ("at 1s cut S1 S1", "line 2: a link connects two different servers"),
        ("at 1s submit S0 \"x", "line 2: expected a string"),
        (&format!("at 1s submit S0 \"{:101}\"", ""), "line 2: a command can be at most 100 bytes"),
        (&"at 1s heal\n".repeat(1_001), "line 1002: a scenario can have at most 1000 actions"),
        (&"é".repeat(BYTES_MAX), "line 2: a scenario can be at most 64 KiB"),
    ] {
        let error = error(&format!("raftlab scenario 1\n{body}"));
        assert!(error.starts_with(start), "{error}");
    }
}
