//! A workload's client. It runs one operation at a time, with consecutive sequence numbers.

/// A client that sends requests of type `R`.
pub struct SequentialClient<R> {
    number: u64,
    last: Option<R>,
    is_waiting: bool,
}

impl<R> Default for SequentialClient<R> {
    fn default() -> Self {
        SequentialClient { number: 0, last: None, is_waiting: false }
    }
}

impl<R: Clone + PartialEq> SequentialClient<R> {
    /// The request that `make` builds for the next sequence number. A client that is still waiting retries instead.
    pub fn begin(&mut self, make: impl FnOnce(u64) -> R) -> R {
        if self.is_waiting
            && let Some(request) = self.retry()
        {
            return request;
        }
        self.number += 1;
        let request = make(self.number);
        self.last = Some(request.clone());
        self.is_waiting = true;
        request
    }

    /// The last request, if there is one.
    pub fn retry(&self) -> Option<R> {
        self.last.clone()
    }

    /// Stops waiting, if `request` is this client's last.
    pub fn complete(&mut self, request: &R) {
        if self.last.as_ref() == Some(request) {
            self.is_waiting = false;
        }
    }
}
