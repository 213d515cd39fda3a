// Starts the page of `cargo lab view`, whose run is embedded in it.
import { byId, localizePage } from "./dom.js";
import { unpack } from "./model/file.js";
import { TracedRun } from "./model/traced_run.js";
import { Page } from "./page.js";

localizePage();
unpack(byId("trace").textContent).then((file) => new Page(new TracedRun(file)));
