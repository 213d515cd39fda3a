//! A seeded property test of the EDN parser: the layout of a file changes neither its history nor its verdict, and an
//! error names the line on which the faulty event starts.

use labcheck::{Limits, check_file_text, picture_of_file};

use crate::common::Rng;

/// Everything that may separate two tokens.
const BLANKS: [&str; 9] =
    [" ", " ", ", ", "\t", "\n", "\r\n", "\n\n", "; a \" } ] comment\n", " #_ {:a [1\n]} "];

/// The values of fields that the checker ignores.
const IGNORED: [&str; 9] = [
    "-1.5e3",
    "##Inf",
    "\\}",
    "\\\"",
    "\\;",
    "#{1\n2}",
    "(a [b {:c nil}])",
    "#inst \"2020\"",
    "\"} ; \\\"\n\"",
];

/// Strings as written in a file, each with two spellings.
const STRINGS: [[&str; 2]; 4] =
    [["a", "\\u0061"], ["\\n", "\n"], ["; ]}", "\\u003b ]}"], ["é\\\"\\\\", "\\u00e9\\u0022\\\\"]];

/// An event's fields. A field's value has one or more equivalent spellings.
type Event = Vec<(&'static str, Vec<String>)>;

/// A random history of three processes on one key. Its gets return arbitrary values, so it may be illegal.
fn history(rng: &mut Rng) -> Vec<Event> {
    let mut pending = [None; 3];
    let mut event = |_| {
        let (process, value) = (rng.below(3), rng.pick(&STRINGS));
        let (kind, (function, value)) = match pending[process].take() {
            Some(call) => (*rng.pick(&[":ok", ":ok", ":fail", ":info"]), call),
            None => (":invoke", *pending[process].insert((*rng.pick(&[":get", ":put"]), value))),
        };
        vec![
            (":process", vec![process.to_string()]),
            (":type", vec![kind.to_owned()]),
            (":f", vec![function.to_owned()]),
            (":key", vec!["\"k\"".to_owned()]),
            (":value", value.map(|spelling| format!("\"{spelling}\"")).into()),
        ]
    };
    (0..12).map(&mut event).collect()
}

fn one_per_line(events: &[Event]) -> String {
    let field = |(name, spellings): &(&str, Vec<String>)| format!("{name} {} ", spellings[0]);
    events.iter().map(|event| format!("{{{}}}\n", event.iter().map(field).collect::<String>())).collect()
}

/// Writes the events in a random layout. Returns the text, and the line on which each event starts.
fn scattered(events: &[Event], rng: &mut Rng) -> (String, Vec<usize>) {
    let (opening, closing) = *rng.pick(&[("", ""), ("[", "]"), ("(", ")")]);
    let (mut text, mut lines) = (format!("{}{opening}", rng.pick(&BLANKS)), Vec::new());
    for event in events {
        if rng.one_in(2) {
            text += *rng.pick(&BLANKS);
        }
        lines.push(1 + text.matches('\n').count());
        text += *rng.pick(&["{", "{", "#jepsen.history.Op{", "#op\n{"]);
        let mut fields: Vec<(&str, &str)> =
            event.iter().map(|(name, spellings)| (*name, rng.pick(spellings).as_str())).collect();
        fields.push((":other", *rng.pick(&IGNORED)));
        while !fields.is_empty() {
            let (name, value) = fields.swap_remove(rng.below(fields.len()));
            text.extend([name, *rng.pick(&BLANKS), value, *rng.pick(&BLANKS)]);
        }
        text += "}";
    }
    (text + closing, lines)
}

/// The operations in a file, and the order of their invocations and responses.
fn contents(text: &str) -> (Vec<(u64, String)>, Vec<usize>) {
    let operations = picture_of_file(text, &[]).unwrap_or_else(|error| panic!("{error}\n{text}")).operations;
    let times = operations.iter().flat_map(|drawn| [Some(drawn.called), drawn.returned]);
    let times: Vec<usize> = times.flatten().collect();
    let ranks = times.iter().map(|time| times.iter().filter(|other| *other < time).count()).collect();
    (operations.into_iter().map(|drawn| (drawn.process, drawn.text)).collect(), ranks)
}

#[test]
fn layout_does_not_change_a_history() {
    let verdict = |text: &str| check_file_text(text, Limits::default()).map(|report| report.verdict);
    let mut illegal = 0;
    for seed in 0..2_000 {
        let mut rng = Rng::new(seed);
        let events = history(&mut rng);
        let (plain, (text, _)) = (one_per_line(&events), scattered(&events, &mut rng));
        assert_eq!(contents(&text), contents(&plain), "seed {seed}:\n{text}");
        assert_eq!(verdict(&text), verdict(&plain), "seed {seed}:\n{text}");
        illegal += usize::from(verdict(&text).is_ok_and(|verdict| verdict.is_illegal()));
    }
    assert!((200..1_800).contains(&illegal), "both verdicts must be common, but {illegal} are illegal");
}

#[test]
fn an_error_names_the_line_of_its_event() {
    for seed in 0..2_000 {
        let mut rng = Rng::new(seed);
        let mut events = history(&mut rng);
        let faulty = rng.below(events.len());
        events[faulty][1].1 = vec![":begin".to_owned()];
        let (text, lines) = scattered(&events, &mut rng);
        let error = check_file_text(&text, Limits::default()).expect_err("one event has an unknown type");
        assert!(error.message.ends_with("found :begin"), "seed {seed}: {error}");
        assert_eq!(error.line, lines[faulty], "seed {seed}:\n{text}");
    }
}
