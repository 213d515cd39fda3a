//! Explains a report's notation, where it first occurs.

use super::{Detail, Level, Report, Row, SectionKind, lines_of};

impl Report {
    /// Adds a line about `5@11` to the first list that has such an ID, and one about `s` to a table that has it.
    pub fn add_legends(&mut self) {
        let lists = self.sections.iter_mut().filter(|section| section.kind != SectionKind::Output);
        let mut ids = lists.filter_map(|section| {
            Some((lines_of(&section.rows).iter().find_map(|line| entry_id(line))?, section))
        });
        if let Some(((index, term), section)) = ids.next() {
            section
                .rows
                .push(legend(format!("({index}@{term} is the entry with index {index} and term {term})")));
        }
        let has_snapshot = |row: &Row| matches!(row, Row::Servers(table) if table.rows.iter().any(|row| row.log.values().any(|cell| cell == "s")));
        for section in self.sections.iter_mut().filter(|section| section.rows.iter().any(has_snapshot)) {
            section.rows.push(legend("(a log shows each entry's term, or s if a snapshot covers it)".into()));
        }
    }
}

fn legend(text: String) -> Row {
    Detail::new(Level::Top, text).into()
}

/// The first ID of an entry in a line. This looks at the text itself, since the notation is what needs explaining.
fn entry_id(line: &str) -> Option<(u64, u64)> {
    let mut words = line.split(|character: char| !character.is_ascii_alphanumeric() && character != '@');
    words.find_map(|word| {
        word.split_once('@')
            .and_then(|(index, term)| index.parse().ok().zip(term.parse().ok()))
            .filter(|&(index, _)| index > 0)
    })
}
