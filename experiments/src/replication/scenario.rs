//! The duration of a run, its partition, and its chart.

use std::time::Duration;

use labrpc::{NodeId, World, thread};

use crate::experiment::{Period, Settings};
use crate::support::{ms, percent};

pub(super) const SPAN: Duration = ms(10_000);
const PARTITION_AT: Duration = ms(2000);

pub(super) fn partition_period(settings: &Settings) -> Period {
    ("partition", PARTITION_AT..PARTITION_AT + settings.millis("partition-ms"))
}

/// Separates two groups of nodes for `length`, starting two seconds from now.
pub(super) fn partition(world: &World, one: &[NodeId], other: &[NodeId], length: Duration) {
    let links = Vec::from_iter(one.iter().flat_map(|&a| other.iter().flat_map(move |&b| [(a, b), (b, a)])));
    let world = world.clone();
    thread::spawn(move || {
        thread::sleep(PARTITION_AT);
        links.iter().for_each(|&(from, to)| world.cut(from, to));
        thread::sleep(length);
        links.iter().for_each(|&(from, to)| world.mend(from, to));
    });
}

/// Divides `span` into 20 buckets, and returns the percentage of true samples in each, by time in seconds.
pub(super) fn percent_over(span: Duration, samples: &[(Duration, bool)]) -> Vec<(f64, f64)> {
    let width = span / 20;
    Vec::from_iter((0..20).map(|place| width * place).map(|start| {
        let bucket = samples.iter().filter(|(time, _)| (start..start + width).contains(time));
        let hits = bucket.clone().filter(|(_, hit)| *hit).count();
        ((start + width / 2).as_secs_f64(), percent(hits, bucket.count()))
    }))
}
