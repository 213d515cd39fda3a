//! Reads the book's chapters. A release and `cargo lab refresh` both need that.

pub(crate) mod markdown;
pub(crate) mod regions;
pub(crate) mod translations;
