// Places a diagram's labels on top of its lines so that no two labels overlap.
//
// `picture/drawing/labels.rs` does the same for static diagrams.

/** Candidate label positions along a message's line, in order of preference. */
const ALONG = [0.42, 0.58, 0.28, 0.72];

/** Half the height of a line of text. */
const HALF_LINE = 6;

export class Labels {
  constructor(pen, paper) {
    Object.assign(this, { pen, paper, texts: [], slanted: [], occupied: [] });
  }

  /** Queues horizontal text in the pen's current font and opacity, and returns its width. */
  add(text, x, y, { colour, align, isOptional }) {
    const { width } = this.pen.measureText(text);
    const left = x - width * { left: 0, center: 0.5, right: 1 }[align];
    const style = { font: this.pen.font, globalAlpha: this.pen.globalAlpha, fillStyle: colour };
    if (text) this.texts.push({ text, box: { left, right: left + width, y }, style, isOptional });
    return width;
  }

  /** Queues an optional label for a line. */
  addAlong(text, line) {
    this.slanted.push({ text, ...line });
  }

  /** Draws and empties the queue. An optional label is dropped if it would overlap another. */
  draw() {
    const { pen } = this;
    pen.save();
    Object.assign(pen, { textAlign: "left", textBaseline: "middle" });
    for (const { text, box, style, isOptional } of this.texts.splice(0).sort((one, other) => one.isOptional - other.isOptional)) {
      if (isOptional && !this.isFree([box])) continue;
      this.occupied.push(box);
      Object.assign(pen, style).fillText(text, box.left, box.y);
    }
    Object.assign(pen, { font: "11px system-ui, sans-serif", textAlign: "center" });
    this.slanted.splice(0).forEach((label) => this.drawAlong(label));
    pen.restore();
  }

  isFree(boxes) {
    const overlap = (one, other) => one.left < other.right && other.left < one.right && Math.abs(one.y - other.y) < 2 * HALF_LINE;
    return boxes.every((box) => !this.occupied.some((other) => overlap(box, other)));
  }

  drawAlong({ text, x1, y1, x2, y2, colour }) {
    const { pen } = this;
    const { width } = pen.measureText(text);
    const [length, slope] = [Math.hypot(x2 - x1, y2 - y1), Math.atan2(y2 - y1, x2 - x1)];
    // Slanted text is approximated by a row of small squares.
    const squares = (share) => Array.from({ length: Math.ceil(width / HALF_LINE) + 1 }, (_, step) => {
      const distance = share * length - width / 2 + step * HALF_LINE;
      const x = x1 + distance * Math.cos(slope);
      return { left: x - HALF_LINE, right: x + HALF_LINE, y: y1 + distance * Math.sin(slope) };
    });
    const share = ALONG.find((one) => Math.min(one, 1 - one) * length > width / 2 + HALF_LINE && this.isFree(squares(one)));
    if (share === undefined) return;
    this.occupied.push(...squares(share));
    pen.save();
    pen.translate(x1 + (x2 - x1) * share, y1 + (y2 - y1) * share);
    pen.rotate(slope);
    Object.assign(pen, { globalAlpha: 0.9, fillStyle: this.paper }).fillRect(-width / 2 - 3, -7, width + 6, 14);
    Object.assign(pen, { globalAlpha: 1, fillStyle: colour }).fillText(text, 0, 0.5);
    pen.restore();
  }
}
