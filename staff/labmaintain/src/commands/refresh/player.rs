//! Writes `handouts/player.html`, which has mdBook inline the modules of the book's animations, without their imports.

use lab::kit::Kit;
use lab::os::disk;
use lab::{Error, picture};

const BEFORE: &str = "\
The player of the book's animations. `cargo lab refresh` writes this file. Chapters include it from inside an HTML comment, which
hides the directive on code-hosting sites. That is why it starts by closing a comment, and ends by opening one. -->

<style>
{{#include ../tools/lab/src/picture/page/cluster/cluster.css}}
</style>

<script type=\"module\">
const LOOK = {{#include ../tools/lab/src/picture/page/theme.json}};
";

pub(super) fn write(kit: &Kit) -> Result<(), Error> {
    let mut text = String::from(BEFORE);
    for module in picture::modules_of(kit, "handouts/player.js")? {
        text += &format!("{{{{#include ../{}:{}:}}}}\n", module.path, module.skipped + 1);
    }
    disk::write(&kit.root().join("handouts/player.html"), text + "</script>\n\n<!--\n")
}
