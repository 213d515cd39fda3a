// The call stack of the step that the source pane shows, and the thread that spawned or woke its thread.
import { button, byId, html, render, scrollToItem, set } from "../dom.js";
import { baseName } from "../model/execution.js";
import { callsOf, positionOf } from "../model/selection.js";
import { say, words } from "../words.js";
import { bindingInWords } from "./listing.js";
/** @import { Call } from "../model/steps.js" */
/** @import { Page } from "../page.js" */

/** @param {Call} call */
const callName = ({ name, isClosure }) => (isClosure ? say(words.closure, { name }) : name || words.untraced);

/** @param {Page} page */
export function drawStack(page) {
  const { run, selection } = page;
  const { steps } = run;
  const stack = callsOf(run, selection);
  const position = positionOf(selection);
  const depth = selection.code?.kind === "step" ? selection.code.frame : 0;
  const panel = set(byId("stack"), { hidden: !position });
  const isNew = render(panel, [page.revision, stack, depth, position?.activation], () => {
    const thread = position ? html("small", {}, say(words.thread, steps.activations[position.activation])) : "";
    const trigger = steps.triggerOf(position);
    const frames = stack.map((call, index) => html("li", { "aria-current": index === depth && "true" },
      html("button", { type: "button", class: "item", click: () => page.dispatch({ type: "frame", frame: index }) },
        html("b", {}, callName(call)), html("small", {}, baseName(call.location)),
        call.arguments.length > 0 ? html("code", {}, call.arguments.map(bindingInWords).join(", ")) : "")));
    return [
      html("div", { class: "row" }, html("h2", {}, words.stack), thread),
      html("ol", { class: "list" }, ...frames),
      trigger ? button(say(words.trigger, steps.activations[trigger.activation]), () => page.dispatch({ type: "step", position: trigger }), { class: "link", "aria-keyshortcuts": "w" }) : "",
    ];
  });
  const list = panel.querySelector("ol");
  if (isNew && list) scrollToItem(list, list.querySelector("[aria-current]"));
}
