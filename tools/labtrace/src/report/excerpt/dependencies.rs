//! How the rows of an outline depend on each other, and which of them a report shows. Rows are identified by their indexes.
//!
//! For example, a report is about `self.commit = n`, in a helper of a handler. It shows the way from the handler to that helper,
//! the condition before the write, and the `let` that computed `n`. An earlier helper that reset a timer gets no rows.

use std::collections::BTreeSet;
use std::ops::Range;

use super::{CallOutline, OutlineRow};
use crate::steps::SiteKind;
use crate::syntax::StatementKind;

impl CallOutline {
    /// The rows that a report shows: those of the calls in progress, and of the helpers that made the last decision or computed
    /// the reply. Without a key, any write may be the wrong one, so helpers that wrote a field are shown too.
    ///
    /// Routine rows and earlier iterations are left out, but an exit, or the first row of a branch, keeps its condition.
    pub(crate) fn shown(&self) -> BTreeSet<usize> {
        let running = self.running_callers();
        let deciding = self.deciding_rows();
        let sources = self.sources_of_reply();
        let mut shown: BTreeSet<usize> = self.essential().flat_map(|row| self.stack(row)).collect();
        for (index, row) in self.rows.iter().enumerate() {
            let is_open = row.caller.is_none_or(|caller| {
                let is_getter = self.is_in_getter(index);
                // A getter's body matters only if it is the whole condition.
                let is_whole_condition = self.rows[caller].is_decision() && !self.has_operands(caller);
                let has_decided = deciding.contains(&caller)
                    && !self.is_operand(index, caller)
                    && (is_whole_condition || !is_getter);
                // A helper that builds a part of the reply looks like a getter, but its caller shows no value.
                let is_summarized = !self.rows[caller].values.is_empty() || self.is_in_getter(caller);
                let is_source = sources.contains(&caller)
                    && row.returns_value
                    && !self.is_operand(index, caller)
                    && !(is_getter && is_summarized);
                let has_written = self.key.is_none() && self.is_in_writer(index);
                shown.contains(&caller)
                    && (running.contains(&caller) || has_decided || is_source || has_written)
            });
            if is_open && !self.is_routine(index) && !self.is_repeated_later(index) {
                shown.insert(index);
                if row.kind() == StatementKind::Exit || self.guard(index) == self.earlier(index).next() {
                    shown.extend(self.guard(index));
                }
            }
        }
        self.close_repeated_calls(&mut shown);
        let mut decisive: Vec<usize> = self.essential().chain(self.reply).chain(sources).collect();
        decisive.extend(deciding.into_iter().flat_map(|row| self.within(row)));
        self.drop_silent_rows(&mut shown, decisive);
        shown
    }

    /// Leaves out the rows without a value or an effect, except in the functions that have a `decisive` row.
    fn drop_silent_rows(&self, shown: &mut BTreeSet<usize>, decisive: Vec<usize>) {
        let kept: BTreeSet<usize> = decisive.into_iter().flat_map(|row| self.siblings(row)).collect();
        for index in (0..self.rows.len()).rev().filter(|index| !kept.contains(index)) {
            let row = &self.rows[index];
            let is_plain =
                row.values.is_empty() && row.remarks.is_empty() && row.kind() != StatementKind::Exit;
            let has_more =
                |inner: usize| self.rows[inner].has_effect() || (inner != index && shown.contains(&inner));
            if is_plain && !self.within(index).any(has_more) {
                shown.remove(&index);
            }
        }
    }

    /// True if the call to which `row` belongs only looks a value up: it tests nothing, names nothing, and changes nothing.
    fn is_in_getter(&self, row: usize) -> bool {
        let mut rows = self.siblings(row).flat_map(|sibling| &self.rows[self.within(sibling)]);
        rows.all(|row| !row.has_effect() && row.values.iter().all(|value| value.site.kind == SiteKind::Arm))
    }

    /// Leaves one call open of those that took the same path through a function: the first, unless the report is about another.
    fn close_repeated_calls(&self, shown: &mut BTreeSet<usize>) {
        let essential: BTreeSet<usize> = self.essential().flat_map(|row| self.stack(row)).collect();
        let mut paths: BTreeSet<_> = essential.iter().map(|&row| self.path_of_call(row)).collect();
        for first in (0..self.rows.len()).filter(|&row| self.earlier(row).next().is_none()) {
            let is_open = self.siblings(first).any(|row| shown.contains(&row));
            let is_essential = self.siblings(first).any(|row| essential.contains(&row));
            if is_open && !is_essential && !paths.insert(self.path_of_call(first)) {
                for row in self.siblings(first).flat_map(|row| self.within(row)) {
                    shown.remove(&row);
                }
            }
        }
    }

    /// The statements of the call to which `row` belongs and of its helpers, with the outcomes of their decisions.
    fn path_of_call(&self, row: usize) -> impl Ord {
        let mut path = Vec::new();
        for row in self.siblings(row).flat_map(|sibling| &self.rows[self.within(sibling)]) {
            path.push((row.function, row.line, row.outcomes()));
        }
        path
    }

    /// A row, the one that called its function, and so on.
    pub(crate) fn stack(&self, row: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(row), |&row| self.rows[row].caller)
    }

    /// A row, and those of the helpers that it has called.
    pub(crate) fn within(&self, row: usize) -> Range<usize> {
        let helpers = self.rows[row + 1..].iter().take_while(|other| other.caller >= Some(row));
        row..row + 1 + helpers.count()
    }

    fn essential(&self) -> impl Iterator<Item = usize> + use<> {
        [self.key, self.decision, Some(self.end)].into_iter().flatten()
    }

    /// The rows whose helpers were running at the key, the last condition or the end.
    fn running_callers(&self) -> BTreeSet<usize> {
        let mut callers: BTreeSet<usize> = self.essential().flat_map(|row| self.stack(row).skip(1)).collect();
        // A function that ends with a helper, or only passes on its result, has left the work to that helper.
        if self.rows[self.end].kind() == StatementKind::Variable {
            callers.extend(self.definitions(self.end));
        }
        if self.key != Some(self.end) && self.rows[self.within(self.end)].iter().any(OutlineRow::has_effect) {
            callers.insert(self.end);
        }
        callers
    }

    /// The conditions and matches of the calls in progress, latest first.
    pub(crate) fn decisions(&self) -> Vec<usize> {
        let running = self.running_callers();
        let is_direct = |row: &OutlineRow| row.caller.is_none_or(|caller| running.contains(&caller));
        let earlier = (0..=self.key.unwrap_or(self.end)).rev();
        earlier.filter(|&row| self.rows[row].is_decision() && is_direct(&self.rows[row])).collect()
    }

    /// The rows whose helpers made the last decision: that of the calls in progress, the `let` behind each of its variables, and
    /// the callers of a helper that has decided later still. The condition of an early `return` with the reply counts too.
    fn deciding_rows(&self) -> Vec<usize> {
        let mut rows = Vec::new();
        let mut after = 0;
        if let Some(&last) = self.decisions().first() {
            rows = [vec![last], self.definitions(last)].concat();
            after = self.within(last).end;
        }
        if let Some(later) = (after..self.key.unwrap_or(self.end)).rfind(|&row| self.rows[row].is_decision())
        {
            rows.extend(self.stack(later).skip(1));
        }
        for source in self.sources_of_reply() {
            if self.rows[source].kind() == StatementKind::Exit {
                rows.extend(self.guard(source));
            }
        }
        rows
    }

    /// The rows that the outcome depends on, nearest first, each with its depth: the number of helpers that lie between. They
    /// are the `first` ones, the last decision, the sources of the reply, the `further` ones, whose depth begins at 1, and the rows
    /// that define the variables and fields of those. `feeds(earlier, row)` is true if `earlier` writes a field that `row` reads.
    pub(crate) fn deciding_statements(
        &self,
        first: Vec<usize>,
        further: Vec<usize>,
        feeds: impl Fn(usize, usize) -> bool,
    ) -> Vec<(usize, usize)> {
        let nearest =
            [first, self.deciding_rows(), self.sources_of_reply().into_iter().rev().collect()].concat();
        let mut seen = BTreeSet::new();
        let mut rows = Vec::new();
        for (depth, mut pending) in [nearest, further].into_iter().enumerate() {
            pending.reverse();
            while let Some(row) = pending.pop() {
                if !seen.insert(row) {
                    continue;
                }
                pending.extend(self.earlier(row).find(|&earlier| feeds(earlier, row)));
                pending.extend(self.definitions(row));
                rows.push((row, depth));
                for inner in self.within(row).skip(1).rev() {
                    // A statement that only writes a field decides nothing.
                    if self.rows[inner].is_decision() || !self.rows[inner].is_write {
                        rows.push((
                            inner,
                            depth + self.stack(inner).take_while(|&caller| caller != row).count(),
                        ));
                    }
                }
            }
        }
        rows.sort_by_key(|&(_, depth)| depth);
        rows
    }

    /// A row, its callers, and the rows that define their variables. Together they name the path to each field that it reads.
    pub(crate) fn context(&self, row: usize) -> Vec<usize> {
        let mut rows: Vec<usize> = self.stack(row).collect();
        let mut next = 0;
        while let Some(&row) = rows.get(next) {
            let new: Vec<usize> =
                self.definitions(row).into_iter().filter(|row| !rows.contains(row)).collect();
            rows.extend(new);
            next += 1;
        }
        rows
    }

    /// The rows of the same call as `row`, including that one.
    fn siblings(&self, row: usize) -> impl DoubleEndedIterator<Item = usize> {
        let own = &self.rows[row];
        (0..self.rows.len()).filter(move |&other| {
            self.rows[other].caller == own.caller && self.rows[other].function == own.function
        })
    }

    /// True for the only row of a helper that decides nothing, if its `caller` shows the values that it has compared.
    fn is_operand(&self, row: usize, caller: usize) -> bool {
        self.has_operands(caller) && !self.rows[row].is_decision() && self.siblings(row).count() == 1
    }

    fn has_operands(&self, row: usize) -> bool {
        self.rows[row].values.iter().any(|value| value.site.kind == SiteKind::Operand)
    }

    /// True if the call to which `row` belongs has written a field, perhaps through a helper. The field need not be watched.
    fn is_in_writer(&self, row: usize) -> bool {
        let mut rows = self.siblings(row).flat_map(|sibling| &self.rows[self.within(sibling)]);
        rows.any(|row| row.is_write || !row.changes.is_empty())
    }

    fn has_changes(&self, row: usize) -> bool {
        self.rows[self.within(row)].iter().any(|row| !row.changes.is_empty())
    }

    fn is_routine(&self, row: usize) -> bool {
        self.rows[row].kind() == StatementKind::Routine
            && self.rows[row].remarks.is_empty()
            && !self.has_changes(row)
    }

    /// True if a later iteration has run the same statement, and this one has changed nothing.
    fn is_repeated_later(&self, row: usize) -> bool {
        !self.has_changes(row)
            && self.siblings(row).any(|other| other > row && self.rows[other].line == self.rows[row].line)
    }

    /// The earlier rows of the same call, latest first.
    pub(crate) fn earlier(&self, row: usize) -> impl Iterator<Item = usize> {
        self.siblings(row).rev().filter(move |&other| other < row)
    }

    /// The last decision of a row's function before it.
    fn guard(&self, row: usize) -> Option<usize> {
        self.earlier(row).find(|&other| self.rows[other].is_decision())
    }

    /// The `let` or the assignment behind each variable that a row mentions.
    fn definitions(&self, row: usize) -> Vec<usize> {
        let mut definitions = Vec::new();
        for name in self.rows[row].syntax.iter().flat_map(|syntax| &syntax.uses) {
            let binds = |&other: &usize| {
                self.rows[other].syntax.as_ref().is_some_and(|syntax| syntax.binds.contains(name))
            };
            definitions.extend(self.earlier(row).find(binds).filter(|&other| !self.is_routine(other)));
        }
        definitions
    }

    /// The row that replied, and those that its value comes from, through variables and the results of helpers.
    fn sources_of_reply(&self) -> BTreeSet<usize> {
        let mut sources = BTreeSet::new();
        let mut pending: Vec<usize> = self.reply.into_iter().collect();
        while let Some(row) = pending.pop() {
            if !sources.insert(row) {
                continue;
            }
            pending.extend(self.definitions(row));
            for inner in self.within(row) {
                let OutlineRow { caller, returns_value, .. } = self.rows[inner];
                if caller == Some(row) && returns_value && self.siblings(inner).next_back() == Some(inner) {
                    pending.push(inner);
                }
            }
        }
        sources
    }
}
