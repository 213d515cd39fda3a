//! Forwards each simulator event to several observers.

use std::cell::RefCell;
use std::rc::Rc;

use labrpc::{Event, Observer};

/// A list of observers, which can grow during a run.
#[derive(Default)]
pub struct Observers(RefCell<Vec<Rc<dyn Observer>>>);

impl Observers {
    /// Adds an observer. Observers receive each event in the order in which they were added.
    pub fn add(&self, observer: Rc<dyn Observer>) {
        self.0.borrow_mut().push(observer);
    }

    /// Replaces all observers with this one.
    pub fn replace(&self, observer: Rc<dyn Observer>) {
        self.0.replace(vec![observer]);
    }
}

impl Observer for Observers {
    #[inline]
    fn observe(&self, event: &Event<'_>) {
        self.0.borrow().iter().for_each(|observer| observer.observe(event));
    }
}
