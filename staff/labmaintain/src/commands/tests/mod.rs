//! Tests of the whole command line, which only this program has.

mod help;
mod paths;
mod programs;
