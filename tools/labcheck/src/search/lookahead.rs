//! The results of scanning the timeline for operations that may come next.
//!
//! `engine.rs` drives the scan. The buffers are reused between scans to avoid allocation.

use super::model::Model;

pub(super) struct Lookahead<'a, M: Model> {
    /// The current scan number.
    number: u32,
    /// For each class, the last scan that encountered it and the index of its choice in that scan.
    met: Vec<(u32, u32)>,
    /// The classes of the writes found.
    pub(super) writes: Vec<u32>,
    /// The inputs of all writes found.
    pub(super) inputs: Vec<&'a M::Input>,
    /// The reads that were invoked after some write had certainly overwritten the state.
    pub(super) late_reads: Vec<u32>,
    /// Scratch space for sorting choices: each one's distance from the operation that completes first, its own
    /// response, and the operation.
    pub(super) sorted: Vec<(u8, u32, u32)>,
}

impl<'a, M: Model> Lookahead<'a, M> {
    /// Allocates buffers for the given number of operation classes.
    pub(super) fn new(classes: usize) -> Lookahead<'a, M> {
        Lookahead {
            number: 0,
            met: vec![(0, 0); classes],
            writes: Vec::new(),
            inputs: Vec::new(),
            late_reads: Vec::new(),
            sorted: Vec::new(),
        }
    }

    /// Begins a new scan.
    pub(super) fn begin(&mut self) {
        self.number += 1;
        self.writes.clear();
        self.inputs.clear();
        self.late_reads.clear();
    }

    /// Records a write. For the first write of its class in this scan, stores `choice` and returns `None`. For later
    /// ones, returns the stored choice.
    pub(super) fn meet_write(&mut self, class: u32, input: &'a M::Input, choice: usize) -> Option<usize> {
        let (walk, first) = &mut self.met[class as usize];
        if *walk == self.number {
            return Some(*first as usize);
        }
        (*walk, *first) = (self.number, choice as u32);
        self.writes.push(class);
        self.inputs.push(input);
        None
    }
}
