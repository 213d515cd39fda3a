//! One parser for each course system's download of a class's submissions. Each file cites its source.

mod blackboard;
mod brightspace;
pub(crate) mod canvas;
pub(crate) mod classroom;
mod gradescope;
pub(crate) mod moodle;

use std::path::Path;

use super::identity::{Download, Submitters};
use crate::stderr::say;

/// Parses the name of a file, folder or submission; `None` if no course system has generated it.
pub(crate) fn parse(name: &str) -> Option<Download<'_>> {
    // Canvas is last, because any two numbers fit its pattern.
    [moodle::parse, brightspace::parse, blackboard::parse, canvas::parse].iter().find_map(|parse| parse(name))
}

/// Parses the name of a student's file in a download that has no folders.
pub(crate) fn parse_file(name: &str) -> Option<Download<'_>> {
    parse(name).filter(|download| !download.file.is_empty())
}

/// True for a file that a course system adds to describe the submissions.
pub(crate) fn is_metadata(name: &str) -> bool {
    name == gradescope::METADATA || blackboard::is_receipt(name)
}

/// Reads the authors of these submissions from the metadata files in their folder.
pub(crate) fn submitters(folder: &Path, submissions: &[String]) -> Submitters {
    let mut submitters = gradescope::submitters(folder).unwrap_or_else(|why| {
        say(&format!("{} is ignored: {why}", gradescope::METADATA));
        Submitters::new()
    });
    for name in submissions {
        submitters.extend(blackboard::submitter(folder, name).map(|author| (name.clone(), vec![author])));
    }
    submitters
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::roster::identity::Kind;

    #[test]
    fn each_systems_file_name_gives_the_id_the_name_and_the_file() {
        let cases = [
            ("nagyeva_31_900_raft.rs", Some((Kind::Canvas, "31")), "nagyeva", "raft.rs"),
            ("nagy_eva_LATE_31_900_2_raft.rs", Some((Kind::Canvas, "31")), "nagy_eva", "2_raft.rs"),
            ("pair_4_LATE_31_900_raft.rs", Some((Kind::Canvas, "31")), "pair_4", "raft.rs"),
            ("LATE_anon_12345_900_raft.rs", Some((Kind::Internal, "12345")), "", "raft.rs"),
            ("Eva Nagy_8_assignsubmission_file", Some((Kind::Participant, "8")), "Eva Nagy", ""),
            ("Eva Nagy_8_assignsubmission_file_", Some((Kind::Participant, "8")), "Eva Nagy", ""),
            ("Eva_8_assignsubmission_file_a_1_2_b.rs", Some((Kind::Participant, "8")), "Eva", "a_1_2_b.rs"),
            ("Raft_enagy_attempt_2030-01-02-03-04-05_raft.rs", Some((Kind::Login, "enagy")), "", "raft.rs"),
            ("Raft_e_nagy_attempt_2030-01-02-03-04-05_raft.rs", None, "", "raft.rs"),
            ("55-66 - Eva Nagy - Jan 2, 2030 304 PM", Some((Kind::Internal, "55")), "Eva Nagy", ""),
            ("55-66 - A - B - 2 January 2030 - x - y.rs", Some((Kind::Internal, "55")), "A - B", "x - y.rs"),
        ];
        for (text, id, name, file) in cases {
            let download = parse(text).unwrap();
            let found = download.author.ids.first_key_value().map(|(kind, id)| (*kind, id.as_str()));
            assert_eq!((found, &*download.author.name, download.file), (id, name, file), "{text}");
            assert_eq!(parse(download.prefix).unwrap().author, download.author, "{text}");
        }
        for text in ["eva", "eva_31", "31_900", "submission_77", "raft-lab-eva", "1-2 - notes"] {
            assert!(parse(text).is_none(), "{text}");
        }
    }
}
