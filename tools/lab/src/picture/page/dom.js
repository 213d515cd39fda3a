// Builds elements. Strings always become text nodes, so nothing that a student's code prints is parsed as HTML.
import { IS_CHINESE, say, words } from "./words.js";

/** @typedef {Record<string, string | number | boolean | ((event: Event) => unknown)>} Attributes */

export const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

/** Icons, as paths on a 24 × 24 grid. */
const ICONS = {
  play: "M8 5v14l11-7z",
  pause: "M7 5h3v14H7zM14 5h3v14h-3z",
  back: "M6 6v12M18 6v12l-9-6z",
  forward: "M18 6v12M6 6v12l9-6z",
  left: "M14 7l-5 5 5 5-5-5z",
  right: "M10 7l5 5-5 5 5-5z",
  plus: "M6 12h12M12 6v12",
  minus: "M6 12h12",
  fit: "M4 7v10M20 7v10M8 12h8",
  remove: "M7 7l10 10M17 7L7 17",
};

/**
 * Sets attributes. A function becomes an event listener, `--name` sets a CSS variable, and `false` removes an attribute.
 * @template {HTMLElement | SVGElement} E
 * @param {E} element
 * @param {Attributes} attributes
 */
export function set(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name, value);
    else if (typeof value === "boolean") element.toggleAttribute(name, value);
    else if (name.startsWith("--")) element.style.setProperty(name, String(value));
    else element.setAttribute(name, String(value));
  }
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} attributes
 * @param {(Node | string)[]} children
 */
export function html(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  element.append(...children);
  return set(element, attributes);
}

/** @type {(tag: string, attributes?: Attributes, ...children: (Node | string)[]) => SVGElement} */
export const svg = (tag, attributes = {}, ...children) => {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  element.append(...children);
  return set(element, attributes);
};

/** @type {(label: Node | string, click: () => unknown, attributes?: Attributes) => HTMLButtonElement} */
export const button = (label, click, attributes = {}) => html("button", { type: "button", click, ...attributes }, label);

/** @type {(icon: keyof typeof ICONS, label: string, click: () => unknown) => HTMLButtonElement} */
export const iconButton = (icon, label, click) => {
  const picture = svg("svg", { viewBox: "0 0 24 24" }, svg("path", { d: ICONS[icon] }));
  return button(picture, click, { class: `round ${icon}-button`, "aria-label": label, title: label });
};

/**
 * A pair of buttons that go backwards and forwards.
 * @param {string} name
 * @param {(direction: number, index: number) => {label: string, key: string, isPossible: boolean, click: () => unknown}} describe
 */
export const stepButtons = (name, describe) => {
  const [back, forward] = [-1, 1].map((direction, index) => {
    const { label, key, isPossible, click } = describe(direction, index);
    const control = iconButton(direction < 0 ? "left" : "right", label, click);
    return set(control, { disabled: !isPossible, "aria-keyshortcuts": key.replace(" ", "+"), title: say(words.withKey, { label, key }) });
  });
  forward.prepend(name);
  return html("span", { class: "stepper" }, back, forward);
};

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} id */
export const field = (id) => /** @type {HTMLInputElement} */ (byId(id));

/**
 * Scrolls a list just enough to show an item. `scrollIntoView` would also scroll the page.
 * @param {Element} list
 * @param {Element | null} item
 */
export function scrollToItem(list, item) {
  if (!item) return;
  const [outer, inner] = [list.getBoundingClientRect(), item.getBoundingClientRect()];
  list.scrollTop += Math.min(inner.top - outer.top, Math.max(inner.bottom - outer.bottom, 0));
}

/** @type {WeakMap<Element, string>} */
const renderedFrom = new WeakMap();

/**
 * Rebuilds an element's children, but only if `inputs` changed: replacing a button in mid-click would lose the click.
 * The keyboard focus stays at the same position. Returns true if it rebuilt them.
 * @param {Element} parent
 * @param {unknown} inputs
 * @param {() => (Node | string)[]} build
 */
export function render(parent, inputs, build) {
  const key = JSON.stringify(inputs);
  if (renderedFrom.get(parent) === key) return false;
  renderedFrom.set(parent, key);
  const buttons = () => [...parent.querySelectorAll("button")];
  const focused = buttons().findIndex((one) => one === document.activeElement);
  parent.replaceChildren(...build());
  if (focused >= 0) (buttons()[focused] ?? buttons().at(-1))?.focus({ preventScroll: true });
  return true;
}

/** @param {string} text with code between backticks */
export const withCode = (text) => text.split("`").map((part, place) => (place % 2 === 1 ? html("code", {}, part) : part));

/** Fills in the text of `page.html`. */
export function localizePage() {
  document.documentElement.lang = IS_CHINESE ? "zh-CN" : "en";
  for (const element of document.querySelectorAll("[data-words]")) element.textContent = Reflect.get(words, element.getAttribute("data-words") ?? "");
  for (const element of document.querySelectorAll("[data-label]")) element.ariaLabel = Reflect.get(words, element.getAttribute("data-label") ?? "");
}
