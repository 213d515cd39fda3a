// Starts the page of `cargo lab play`. This folder extends the page in `tools/lab/src/picture/page`.
"use strict";

request("session").then(JSON.parse).then((about) => new (about.kind === "scenario" ? ScenarioSession : Session)(about).watch());
