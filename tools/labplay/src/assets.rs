//! The page's files. They are read from the kit on every request, so editing them needs no rebuild.

use std::fs;

use lab::Error;
use lab::kit::Kit;

const PAGE: &str = "tools/labplay/page";

/// The page of `cargo lab view`, which provides the theme and the trace reader.
const DIAGRAM: &str = "tools/lab/src/picture/page";

/// The scripts, in dependency order. `handouts/player.html` lists those that the book needs.
const SCRIPTS: &[&str] =
    &["dom.js", "words.js", "replay.js", "cluster.js", "player.js", "scenario.js", "inspector.js", "main.js"];

pub(crate) fn html(kit: &Kit) -> Result<String, Error> {
    concatenate(kit, PAGE, &["index.html"])
}

pub(crate) fn style(kit: &Kit) -> Result<String, Error> {
    concatenate(kit, PAGE, &["cluster.css", "play.css"])
}

pub(crate) fn script(kit: &Kit) -> Result<String, Error> {
    let theme = concatenate(kit, DIAGRAM, &["theme.json"])?;
    let reader = concatenate(kit, DIAGRAM, &["run.js"])?;
    Ok(format!("\"use strict\";\nconst LOOK = {theme};\n{reader}{}", concatenate(kit, PAGE, SCRIPTS)?))
}

fn concatenate(kit: &Kit, folder: &str, names: &[&str]) -> Result<String, Error> {
    let files = names.iter().map(|name| kit.root().join(folder).join(name));
    files.map(|file| fs::read_to_string(&file).map_err(|error| Error::file("read", &file, &error))).collect()
}
