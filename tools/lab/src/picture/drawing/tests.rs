//! Tests of static diagrams.

use std::path::Path;

use super::*;
use crate::run::traces::{PackedTrace, with_groups};

fn drawing_of(run: &str, from: Option<Duration>) -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
    let (_, trace) = PackedTrace::read(&root.join(format!("handouts/runs/{run}.trace"))).unwrap();
    draw(&trace, from, None).unwrap()
}

/// The horizontal labels in a drawing, each with its left edge, right edge and baseline.
fn texts(svg: &str) -> Vec<(&str, f64, f64, f64)> {
    let lines = svg.lines().filter(|line| line.starts_with("<text") && !line.contains("rotate"));
    let texts = lines.map(|line| {
        let (tag, text) = line.trim_end_matches("</text>").split_once('>').unwrap();
        let number = |position: usize| tag.split('"').nth(position).unwrap().parse::<f64>().unwrap();
        let width = text.chars().count() as f64 * 6.0;
        let anchors = [("\"end\"", 1.0), ("\"middle\"", 0.5)];
        let left = number(1)
            - width * anchors.iter().find(|(name, _)| tag.contains(name)).map_or(0.0, |anchor| anchor.1);
        (text, left, left + width, number(3))
    });
    texts.collect()
}

/// In the first run, the test changes the network twice just before the failure. In the second, a controller is paused.
#[test]
fn no_two_labels_overlap() {
    for (run, from) in [("old-answers-count", Some(Duration::from_millis(825))), ("group-switched-off", None)]
    {
        let svg = drawing_of(run, from);
        let texts = texts(&svg);
        assert!(texts.len() > 20, "{run}: {texts:?}");
        for (position, one) in texts.iter().enumerate() {
            let overlap = texts[..position]
                .iter()
                .find(|other| one.1 < other.2 && other.1 < one.2 && (one.3 - other.3).abs() < 10.0);
            assert_eq!(overlap, None, "{run}: {one:?}");
        }
    }
}

#[test]
fn the_failure_the_crosses_and_the_time_axis_have_captions() {
    let svg = drawing_of("held-votes", None);
    for text in ["failure", "lost message", "time, not to scale \u{2192}"] {
        assert!(svg.contains(&format!(">{text}</text>")), "{text} is missing");
    }
}

#[test]
fn states_and_partitions_are_in_words_and_the_legend_lists_only_the_marks_used() {
    let svg = drawing_of("two-leaders", None);
    for text in ["term 1, follower", "partition between S0, S4 and S1, S2, S3", "dotted: some links are cut"]
    {
        assert!(svg.contains(&format!(">{text}</text>")), "{text} is missing");
    }
    assert!(!svg.contains(">snapshot<"));
}

#[test]
fn an_experiment_shows_arguments_and_whole_states_without_numbers() {
    let svg = drawing_of("2pc-blocks", Some(Duration::from_millis(999)));
    assert!(svg.contains(">Prepare(-30)</text>"));
    for (text, left, right, _) in texts(&svg) {
        assert!(!text.contains(['#', '\u{2026}']) && left >= 0.0 && right <= WIDTH, "{text}");
    }
}

#[test]
fn an_empty_reply_reads_as_ok() {
    let svg = drawing_of("sessions-left-out", Some(Duration::from_millis(900)));
    assert!(svg.contains(">OK</text>") && !svg.contains("())</text>"));
}

#[test]
fn a_short_move_can_be_read_beside_a_long_hang() {
    let svg = draw(&with_groups(), None, None).unwrap();
    for text in ["X", "Y", "K0", "shard 3", "X \u{2192} Y", "shard 3 frozen", "serves shard 3", "6"] {
        assert!(svg.contains(&format!(">{text}</text>")), "{text} is missing from {svg}");
    }
    assert!(
        !svg.contains(">X0<") && !svg.contains(">config<"),
        "only nodes in the shard's timeline have lanes"
    );
}

#[test]
fn a_part_outside_the_story_has_all_clients() {
    let [from, to] = [10, 11].map(Duration::from_secs).map(Some);
    assert!(draw(&with_groups(), from, to).unwrap().contains(">config<"));
}
