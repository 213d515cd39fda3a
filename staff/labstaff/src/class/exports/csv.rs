//! Class results as a table for spreadsheets.

use std::collections::BTreeSet;

use super::input::Graded;
use crate::class::roster::csv::line;

/// With `has_corrections`, two more columns follow the usual ones.
pub(super) fn csv(class: &[Graded], has_corrections: bool) -> String {
    let stages: BTreeSet<&str> =
        class.iter().flat_map(|graded| &graded.stages).map(|stage| &*stage.id).collect();
    let heading =
        ["name", "status", "points", "max_points"].into_iter().chain(stages.iter().copied()).chain(["note"]);
    let more: &[&str] = if has_corrections { &["penalty", "adjustment"] } else { &[] };
    let mut text = line(heading.chain(more.iter().copied()).map(Into::into));
    for graded in class {
        let points = |points: Option<u32>| {
            graded.score().and(points).map(|points| points.to_string()).unwrap_or_default()
        };
        let of_stage = |stage: &&str| {
            points(graded.stages.iter().find(|one| one.id == *stage).and_then(|one| one.points))
        };
        let first = [
            escape_formula(&graded.name),
            graded.status.clone(),
            graded.score().map(|score| score.to_string()).unwrap_or_default(),
            graded.full_points().to_string(),
        ];
        let mut cells = Vec::from(first);
        cells.extend(stages.iter().map(of_stage));
        cells.push(escape_formula(&graded.remark()));
        if has_corrections {
            cells.extend(match graded.penalty_and_adjustment() {
                Some((penalty, adjustment)) => [penalty.to_string(), adjustment.to_string()],
                None => Default::default(),
            });
        }
        text += &line(cells);
    }
    text
}

/// Escapes a cell so that spreadsheets never interpret it as a formula, whichever separator they assume.
fn escape_formula(cell: &str) -> String {
    let escape = |part: &str| match part.trim_start_matches([' ', '"']).starts_with(['=', '+', '-', '@']) {
        true => format!("'{part}"),
        false => part.into(),
    };
    cell.split_inclusive([',', ';', '\t', '\r', '\n']).map(escape).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::exports::examples;

    #[test]
    fn students_put_no_formula_into_the_table() {
        assert_eq!(
            csv(&examples(), false),
            "name,status,points,max_points,2a,note\nann,graded,3,5,3,1 safety\nbob,does-not-compile,0,5,0,\"'=error: expected \
             `;`, found `}`\"\n"
        );
    }
}
