// The call stack of the step that the source pane shows, and the thread that spawned or woke its thread.
"use strict";

/** @param {Call} call */
const callName = ({ name, isClosure }) => (isClosure ? say(words.closure, { name }) : name);

/** @param {Page} page */
function drawStack(page) {
  const { source, steps } = page;
  const { stack, depth, position } = source;
  const panel = set(byId("stack"), { hidden: !source.isOpen || stack.length === 0 });
  const isNew = render(panel, [page.revision, stack, depth, position?.activation], () => {
    const thread = position ? html("small", {}, say(words.thread, steps.activations[position.activation])) : "";
    const trigger = position && steps.triggerOf(position.activation);
    const frames = stack.map((call, index) => html("li", { "aria-current": index === depth && "true" },
      html("button", { type: "button", class: "item", click: () => page.selectFrame(index) },
        html("b", {}, callName(call)), html("small", {}, baseName(call.location)),
        call.arguments.length > 0 ? html("code", {}, call.arguments.map(bindingInWords).join(", ")) : "")));
    return [
      html("div", { class: "row" }, html("h2", {}, words.stack), thread),
      html("ol", { class: "list" }, ...frames),
      trigger ? button(say(words.trigger, steps.activations[trigger.activation]), () => page.goToStep(trigger), { class: "link", "aria-keyshortcuts": "w" }) : "",
    ];
  });
  const list = panel.querySelector("ol");
  if (isNew && list) scrollToItem(list, list.querySelector("[aria-current]"));
}
