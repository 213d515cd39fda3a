//! A piece of code that seems to be an answer.

use std::fmt;

/// The reason why a file seems to contain an answer. It is displayed with its line number.
#[derive(Debug)]
pub struct Finding {
    pub(super) line: usize,
    pub(super) subject: Subject,
    /// The known answer that it copies.
    pub(super) source: Option<String>,
    pub(super) checksum: u64,
}

#[derive(Debug)]
pub(super) enum Subject {
    Function {
        name: String,
        stage: Option<&'static str>,
        replaces_todo: bool,
    },
    Trait(String),
    /// Code outside any function.
    Excerpt,
}

impl Finding {
    /// A checksum of the code, without its comments and layout.
    pub fn checksum(&self) -> u64 {
        self.checksum
    }

    /// The name of the function or the trait.
    pub fn name(&self) -> &str {
        match &self.subject {
            Subject::Function { name, .. } | Subject::Trait(name) => name,
            Subject::Excerpt => "excerpt",
        }
    }

    /// True for a finished task in a student's own file.
    pub fn replaces_todo(&self) -> bool {
        matches!(self.subject, Subject::Function { replaces_todo: true, .. })
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let source = self.source.as_ref().map(|path| format!(" from {path}")).unwrap_or_default();
        write!(f, "line {} ", self.line)?;
        match &self.subject {
            Subject::Function { name, stage, .. } => {
                write!(f, "has code{source} for `{name}`")?;
                stage.iter().try_for_each(|stage| write!(f, " ({stage})"))
            }
            Subject::Trait(name) => write!(f, "implements `{name}`"),
            Subject::Excerpt => write!(f, "has code{source}"),
        }
    }
}
