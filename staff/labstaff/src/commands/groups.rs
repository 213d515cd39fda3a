//! The groups in which the help and the manual list the staff's commands.

use lab::commands::CommandGroup;

/// Each group's title and commands.
pub const STAFF_GROUPS: [CommandGroup; 2] = [
    ("Run a course", &["release", "grade", "collect", "export", "similar"]),
    ("Maintain the tests and the book", &["bugs", "coverage", "sweep", "refresh"]),
];
