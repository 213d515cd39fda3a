//! Sizes and colours shared by the page and static diagrams.
//!
//! The palette is Okabe and Ito's, which is safe for colour-blind readers. No information depends on colour alone:
//! terms have numbers, and roles and Raft's message types have their own line styles.

use std::collections::BTreeMap;

use serde::Deserialize;

/// The theme file, used by both the page and static diagrams.
pub(super) const THEME: &str = include_str!("page/theme.json");

/// The contents of the theme file.
#[derive(Debug, Deserialize)]
pub struct Theme {
    /// The colours for terms and groups, used cyclically.
    pub terms: Vec<String>,
    /// The opacity of a term's colour behind a lane.
    pub(super) tint: f64,
    pub(super) gap: Gap,
    pub(super) lane: Lane,
    /// The stroke style for each kind of message.
    pub(super) messages: BTreeMap<String, Stroke>,
    pub(super) bad: Colour,
    /// The colour of text.
    pub ink: Colour,
    /// The colour of the background.
    pub paper: Colour,
}

/// The minimum and maximum distance between two events, in microseconds on a linear scale.
#[derive(Debug, Deserialize)]
pub(super) struct Gap {
    pub(super) least: f64,
    pub(super) most: f64,
}

/// The lane heights, and the width of the name column.
#[derive(Debug, Deserialize)]
pub(super) struct Lane {
    pub(super) client: f64,
    pub(super) server: f64,
    pub(super) group: f64,
    /// The distance between the servers of a collapsed group.
    pub(super) folded: f64,
    pub(super) shard: f64,
    pub(super) names: f64,
}

/// A colour, with variants for light and dark backgrounds.
#[derive(Debug, Deserialize)]
pub struct Colour {
    /// The variant that a picture names; [`Theme::dark_style`] replaces it.
    pub light: String,
    dark: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct Stroke {
    pub(super) light: String,
    dark: String,
    pub(super) dash: Vec<f64>,
    pub(super) width: f64,
}

impl Theme {
    /// Parses the theme file.
    pub fn read() -> Theme {
        serde_json::from_str(THEME).expect("the file is tested")
    }

    /// CSS for a static diagram in dark mode. Programs that ignore it, such as word processors, show the light
    /// colours.
    pub fn dark_style(&self) -> String {
        let colours = [&self.bad, &self.ink, &self.paper].map(|colour| (&colour.light, &colour.dark));
        let strokes = self.messages.values().map(|stroke| (&stroke.light, &stroke.dark));
        let rule = |(light, dark)| {
            format!("[fill=\"{light}\"] {{ fill: {dark} }} [stroke=\"{light}\"] {{ stroke: {dark} }}\n")
        };
        let rules: String = colours.into_iter().chain(strokes).map(rule).collect();
        format!("<style>\n@media screen and (prefers-color-scheme: dark) {{\n{rules}}}\n</style>")
    }
}
