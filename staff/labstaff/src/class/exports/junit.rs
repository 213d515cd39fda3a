//! JUnit XML, as read by Jenkins, GitLab and others. The format has no field for points, so they are stored as suite
//! properties.

use std::fmt::Write as _;

use lab::show::xml;

use super::input::{Graded, TestResult};

pub(super) fn report(class: &[Graded]) -> String {
    let failures: usize = class.iter().map(failures).sum();
    let tests: usize = class.iter().map(|graded| graded.judged().count()).sum();
    let mut xml = format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"raftlab\" tests=\"{tests}\" failures=\"{failures}\" \
         errors=\"0\">\n"
    );
    class.iter().for_each(|graded| suite(&mut xml, graded));
    xml + "</testsuites>\n"
}

fn failures(graded: &Graded) -> usize {
    graded.judged().filter(|test| !test.passed).count()
}

fn suite(xml: &mut String, graded: &Graded) {
    let mut put =
        |line: std::fmt::Arguments<'_>| xml.write_fmt(line).expect("writing to a String cannot fail");
    let (name, tests, failures) = (escaped(&graded.name), graded.judged().count(), failures(graded));
    put(format_args!(
        "  <testsuite name=\"{name}\" tests=\"{tests}\" failures=\"{failures}\" errors=\"0\" skipped=\"0\">\n    <properties>\n"
    ));
    let points = |test: &TestResult| (test.id.clone(), f64::from(test.points.unwrap_or(0)), test.max_points);
    let total = graded.score().map(|score| ("points".to_owned(), score, graded.full_points()));
    for (of, points, max_points) in total.into_iter().chain(graded.judged().map(points)) {
        put(format_args!("      <property name=\"{of}\" value=\"{points}/{max_points}\"/>\n"));
    }
    put(format_args!("    </properties>\n"));
    for test in graded.judged() {
        let (id, title) = (escaped(&test.id), escaped(&test.title));
        put(format_args!("    <testcase classname=\"{name}\" name=\"{id}\""));
        if test.passed {
            put(format_args!("/>\n"));
            continue;
        }
        let report = if test.report().is_empty() { graded.output() } else { test.report().into() };
        put(format_args!(
            ">\n      <failure message=\"{title}\">{}</failure>\n    </testcase>\n",
            escaped(&report)
        ));
    }
    if graded.score().is_none() {
        put(format_args!("    <system-err>{}</system-err>\n", escaped(&graded.output())));
    }
    put(format_args!("  </testsuite>\n"));
}

/// Escapes `text` and removes all control characters except tabs and newlines.
fn escaped(text: &str) -> String {
    xml::escaped(text, |letter| match letter {
        '\t' => "\t",
        '\n' => "\n",
        _ => "",
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::exports::examples;

    #[test]
    fn a_class_is_a_suite_for_each_submission() {
        insta::assert_snapshot!(report(&examples()));
    }
}
