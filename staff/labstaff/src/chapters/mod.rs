//! Reads the book's chapters. A release and `cargo lab refresh` both need that.

pub mod markdown;
pub mod regions;
pub mod translations;
