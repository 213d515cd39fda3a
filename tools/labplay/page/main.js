// Starts the page of `cargo lab play`. This folder extends the page in `tools/lab/src/picture/page`.
import { localizePage } from "../../lab/src/picture/page/dom.js";
import { ScenarioSession } from "./scenario_session.js";
import { Session, request } from "./session.js";

localizePage();
request("session").then(JSON.parse).then((about) => new (about.kind === "scenario" ? ScenarioSession : Session)(about).watch());
