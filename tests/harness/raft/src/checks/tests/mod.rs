//! Triggers each safety check with a few synthetic events, so that a check which stops firing fails a unit test.

mod elections;
mod information_flow;
mod logs;
mod membership;
mod persistence;
mod precautions;
mod run;
mod scripts;
mod snapshots;
