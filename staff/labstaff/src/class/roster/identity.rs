//! What a course system reveals about the author of a submission.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::names::plain;

/// A kind of ID. IDs of different kinds are never compared: one student's login may be another's student number.
///
/// The more reliable kinds come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Kind {
    /// Canvas's user ID.
    Canvas,
    /// Moodle's number for a participant in one assignment.
    Participant,
    /// The student number that the school assigns.
    Number,
    Login,
    GitHub,
    Email,
    /// An ID that no gradebook contains. It only tells the authors of two submissions apart.
    Internal,
}

/// The author of a submission.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct Identity {
    pub(crate) ids: BTreeMap<Kind, String>,
    /// Empty if it is unknown.
    pub(crate) name: String,
    /// True if the ID might be some other number, such as a group's, so that it counts only if the name agrees.
    pub(crate) needs_name: bool,
}

impl Identity {
    /// An author with a name and those of the IDs that are not empty.
    pub(crate) fn new(name: &str, ids: &[(Kind, &str)]) -> Identity {
        let ids = ids.iter().map(|(kind, id)| (*kind, plain(id))).filter(|(_, id)| !id.is_empty());
        Identity { ids: ids.collect(), name: name.to_owned(), needs_name: false }
    }

    /// Compares the most reliable kind of ID that both have; `None` if there is none.
    pub(crate) fn has_id_of(&self, other: &Identity) -> Option<bool> {
        self.ids.iter().find_map(|(kind, id)| Some(other.ids.get(kind)? == id))
    }
}

/// The parts of a name that a course system has given to a file or folder.
#[derive(Debug)]
pub(crate) struct Download<'a> {
    pub(crate) author: Identity,
    /// The part that all files of a submission have in common.
    pub(crate) shared: String,
    /// Everything before the original file name. Parsing it gives the same author.
    pub(crate) prefix: &'a str,
    /// The original file name; empty for a folder.
    pub(crate) file: &'a str,
}

/// An author who is named in a course system's metadata file. It is stored with the results.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Submitter {
    pub(crate) name: String,
    pub(crate) number: String,
    pub(crate) login: String,
    pub(crate) email: String,
}

/// The submitters of each submission for which there is metadata.
pub(crate) type Submitters = BTreeMap<String, Vec<Submitter>>;

impl From<&Submitter> for Identity {
    fn from(Submitter { name, number, login, email }: &Submitter) -> Identity {
        Identity::new(name, &[(Kind::Number, number), (Kind::Login, login), (Kind::Email, email)])
    }
}
