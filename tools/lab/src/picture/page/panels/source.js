// Where a write or an event came from. A trace has only locations; `cargo lab play` supplies the source text.
"use strict";

/** The number of lines shown on either side of a location. */
const SOURCE_CONTEXT = 80;

/** Comments, strings and keywords, each in its own group. */
const RUST_TOKENS = /(\/\/.*)|("(?:\\.|[^"\\])*")|\b(as|break|const|continue|else|enum|fn|for|if|impl|in|let|loop|match|move|mut|pub|return|self|struct|use|while)\b/;

class Source {
  /** @type {number | null} The write that is shown. */
  write = null;
  /** @type {number | null} Or else, the event that is shown. */
  event = null;
  /** A line that the reader has jumped to, in place of the recorded one. */
  visited = "";

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
  }

  get isOpen() {
    return this.write !== null || this.event !== null;
  }

  /** @param {{write: number} | {event: number}} subject */
  open(subject) {
    Object.assign(this, { write: null, event: null, visited: "" }, subject);
  }

  close() {
    this.write = this.event = null;
  }

  draw() {
    const { page, write, event } = this;
    const { run } = page;
    const panel = set(byId("source"), { hidden: !this.isOpen });
    const close = () => iconButton("remove", words.close, () => {
      this.close();
      page.draw();
    });
    const caveat = () => (page.host.isRecording ? html("p", { class: "origin" }, words.otherSource) : "");
    const isNew = render(panel, [page.revision, write, event, this.visited], () => {
      if (event !== null) {
        const location = run.variables.locations.get(event) ?? "";
        return [html("div", { class: "row" }, html("h2", {}, run.inWords(event)), close()), html("code", { class: "location" }, location), caveat(), this.listing(location)];
      }
      if (write === null) return [];
      const described = run.variables.describe(write);
      const { node, field, location, thread, cause, previous, next } = described;
      /** @type {(icon: "left" | "right", label: string, other?: number) => HTMLElement} */
      const jump = (icon, label, other) => set(iconButton(icon, label, () => page.goToWrite(other ?? write)), { disabled: other === undefined });
      const change = writeInWords(described);
      return [
        html("div", { class: "row" }, html("h2", { title: change }, `${run.names[node]} `, html("code", {}, change)),
          jump("left", words.previousWrite, previous), jump("right", words.nextWrite, next), close()),
        html("p", { class: "origin" }, this.link(location, location), html("span", {}, say(words.thread, { thread })),
          cause === null ? "" : button(say(words.handling, { event: run.inWords(cause) }), () => page.choose(cause), { class: "link" }),
          this.assignments(field, location)),
        caveat(),
        this.listing(this.visited || location),
      ];
    });
    const line = isNew && panel.querySelector("mark");
    if (!line) return;
    line.parentElement?.scrollTo(0, line.offsetTop - line.parentElement.clientHeight / 2 + line.offsetHeight / 2);
    panel.scrollIntoView({ block: "nearest" });
  }

  /**
   * @param {string} label
   * @param {string} location
   */
  link(label, location) {
    return location && button(html("code", {}, label), () => {
      this.visited = location;
      this.page.draw();
    }, { class: "link", title: location, "aria-current": location === this.visited && "true" });
  }

  /**
   * If the recorded line passes the state to another function, this links to the lines that assign to the field.
   * @param {string} field
   * @param {string} location
   */
  assignments(field, location) {
    const name = field.match(/\w+$/)?.[0];
    const pattern = new RegExp(`^[^/]*\\.${name}(\\[.*\\])? [-+]?= `);
    const folder = location.replace(/[^/]*$/, "");
    const found = [...this.page.host.sources ?? []].filter(([path]) => folder && path.startsWith(folder)).flatMap(([path, text]) => {
      let within = "";
      return text.split("\n").flatMap((line, place) => {
        within = line.match(/\bfn (\w+)/)?.[1] ?? within;
        return pattern.test(line) ? [{ within, at: `${path}:${place + 1}` }] : [];
      });
    });
    if (found.length === 0 || found.some(({ at }) => at === location)) return "";
    return html("span", { class: "origin" }, words.assignedIn, ...found.map(({ within, at }) => this.link(within, at)));
  }

  /** @param {string} location */
  listing(location) {
    if (!location) return html("p", { class: "hint" }, words.noLine);
    const { sources } = this.page.host;
    const [, path, number] = /^(.*):(\d+)$/.exec(location) ?? [];
    const [lines, line] = [sources?.get(path)?.split(/\r?\n/) ?? [], Number(number)];
    if (!(line <= lines.length)) return html("p", { class: "hint" }, ...withCode(sources ? words.noSuchSource : words.noSource));
    const first = Math.max(line - SOURCE_CONTEXT, 1);
    return html("pre", { class: "listing", tabindex: 0 }, ...lines.slice(first - 1, line + SOURCE_CONTEXT).map((text, place) =>
      html(first + place === line ? "mark" : "span", { "data-line": first + place }, ...highlighted(text))));
  }
}

/** @param {ReturnType<Variables["describe"]>} write */
const writeInWords = ({ name, old, text }) => `${name}: ${old === undefined ? "" : `${old} → `}${text ?? words.removed}`;

/** @param {string} line */
const highlighted = (line) => line.split(RUST_TOKENS).map((part = "", place) =>
  (part && place % 4 > 0 ? html("span", { class: ["comment", "string", "keyword"][(place % 4) - 1] }, part) : part));
