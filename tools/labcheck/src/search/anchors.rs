//! Tracks the reads that must be reachable from the current state.
//!
//! Read `engine.rs` first.
//!
//! A read may depend on a write that starts its value, that is, a put whose value is a prefix of the value read. Once
//! all such writes are linearized, the read is *anchored*. No later write can start its value, so the read must
//! remain reachable from every state until it is linearized, however far ahead it is.

use super::model::Model;
use super::states::States;

pub(super) struct Anchors {
    /// For each class of writes, the classes of reads whose values they may start.
    begins: Vec<Vec<u32>>,
    /// For each class of reads, the number of remaining writes that may start its value, and the number of remaining
    /// reads.
    left: Vec<(u32, u32)>,
    /// The classes of anchored reads, which must be reachable from the current state.
    pub(super) anchored: Vec<u32>,
    /// The index of each class in `anchored`.
    place: Vec<u32>,
}

const NOWHERE: u32 = u32::MAX;

impl Anchors {
    /// Takes the class of each operation that is not yet linearized.
    pub(super) fn new<M: Model>(states: &States<'_, M>, open: impl Iterator<Item = u32>) -> Anchors {
        let classes = states.classes();
        let mut counts = vec![0; classes];
        open.for_each(|class| counts[class as usize] += 1);
        let (reads, writes): (Vec<u32>, Vec<u32>) =
            (0..classes as u32).partition(|&class| states.is_read(class));
        let mut anchors = Anchors {
            begins: vec![Vec::new(); classes],
            left: vec![(0, 0); classes],
            anchored: Vec::new(),
            place: vec![NOWHERE; classes],
        };
        for &read in &reads {
            let mut left = 0;
            for &write in writes.iter().filter(|&&write| states.may_start(write, read)) {
                anchors.begins[write as usize].push(read);
                left += counts[write as usize];
            }
            anchors.left[read as usize] = (left, counts[read as usize]);
            anchors.note(read);
        }
        anchors
    }

    /// Returns true if a read of this class has yet to be linearized.
    pub(super) fn is_open(&self, read: u32) -> bool {
        self.left[read as usize].1 > 0
    }

    /// Records that an operation of this class was added to or removed from the linearization.
    pub(super) fn change(&mut self, class: u32, is_read: bool, is_placed: bool) {
        let count = |number: &mut u32| if is_placed { *number -= 1 } else { *number += 1 };
        if is_read {
            count(&mut self.left[class as usize].1);
            self.note(class);
        }
        for index in 0..self.begins[class as usize].len() {
            let read = self.begins[class as usize][index];
            count(&mut self.left[read as usize].0);
            self.note(read);
        }
    }

    fn note(&mut self, read: u32) {
        let (writes, reads) = self.left[read as usize];
        let place = self.place[read as usize];
        let is_anchored = writes == 0 && reads > 0;
        if is_anchored && place == NOWHERE {
            self.place[read as usize] = self.anchored.len() as u32;
            self.anchored.push(read);
        } else if !is_anchored && place != NOWHERE {
            self.anchored.swap_remove(place as usize);
            self.place[read as usize] = NOWHERE;
            if let Some(&moved) = self.anchored.get(place as usize) {
                self.place[moved as usize] = place;
            }
        }
    }
}
