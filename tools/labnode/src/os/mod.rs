//! Operating system resources: connections, files, and the limit on open files.

pub(crate) mod accept;
pub(crate) mod files;
pub(crate) mod json_lines;
pub(crate) mod open_files;
pub(crate) mod program;
