//! Draws the lanes of a static diagram: the servers' states, and the clients' operations and notes.

use labtrace::{Kind, Row, StateSpan};

use super::canvas::{PADDING, Picture, WIDTH, put};
use super::labels::TextBox;
use super::layout::Lane;
use super::legend::SAMPLE;
use super::wording::{self, LINE, ROLES, widest, width_of, wrapped};

impl Picture<'_> {
    /// Draws a server's lane. The colour shows the term, and the line style shows the role.
    pub(super) fn draw_server(&self, svg: &mut String, node: usize) {
        let lane = self.layout.nodes[node];
        for (stretch, from, to) in self.stretches(node) {
            self.draw_stretch(svg, lane, stretch, (self.x(from), self.x(to)));
        }
        // A server that restarts at once is never seen to be down.
        let crashes = self.rows.iter().filter(|row| row.node == node && row.kind == Kind::Crashed);
        for crash in crashes.filter(|row| (self.from..=self.to).contains(&row.at)) {
            let (x, red) = (self.x(crash.at), format!("fill=\"{}\"", self.theme.bad.light));
            put(svg, &lane.rectangle((x - 4.0, x), &red));
            self.legend.add("crash", Lane { top: -8.0, height: 16.0 }.rectangle((18.0, 22.0), &red));
        }
        for (state, from, to) in self.states(node) {
            let (left, room) = (self.x(from) + PADDING, self.x(to) - self.x(from) - PADDING);
            let lines = if width_of(&state) <= room { vec![&*state] } else { state.split(", ").collect() };
            let fitting = lines.into_iter().take_while(|line| width_of(line) <= room);
            for (line, y) in fitting.zip([lane.top + 9.0, lane.top + lane.height - 9.0]) {
                self.text(left, y, line, "");
            }
        }
        self.labels.occupy(TextBox { left: 0.0, right: WIDTH, y: lane.middle() });
    }

    fn draw_stretch(&self, svg: &mut String, lane: Lane, stretch: StateSpan, edges: (f64, f64)) {
        if stretch.term > 0 {
            let colour = &self.theme.terms[(stretch.term as usize - 1) % self.theme.terms.len()];
            put(
                svg,
                &lane.rectangle(edges, &format!("fill=\"{colour}\" opacity=\"{}\"", 0.6 * self.theme.tint)),
            );
        }
        if !stretch.is_up {
            let hatched = "fill=\"url(#down)\"";
            put(svg, &lane.rectangle(edges, hatched));
            if edges.0 < edges.1 {
                self.legend.add_area("down", hatched);
            }
            return;
        }
        let StateSpan { role, is_cut_off, .. } = stretch;
        put(svg, &self.role_line(role, is_cut_off, edges, lane.middle()));
        self.legend.add(ROLES[role], self.role_line(role, false, (0.0, SAMPLE), 0.0));
        if is_cut_off {
            self.legend.add("dotted: some links are cut", self.role_line(0, true, (0.0, SAMPLE), 0.0));
        }
    }

    fn role_line(&self, role: usize, is_cut_off: bool, (left, right): (f64, f64), y: f64) -> String {
        let line = |y: f64| format!("M{left:.1} {y}H{right:.1}");
        let (path, width, dash) = match role {
            0 => (line(y), 1.5, "2 5"),
            1 => (line(y - 2.5) + &line(y + 2.5), 1.5, "2 5"),
            _ => (line(y), 7.0, "6 5"),
        };
        let (ink, dash) = (&self.theme.ink.light, if is_cut_off { dash } else { "none" });
        format!("<path d=\"{path}\" stroke=\"{ink}\" stroke-width=\"{width}\" stroke-dasharray=\"{dash}\"/>")
    }

    /// Draws each operation as a box. Messages that pass behind it fade.
    pub(super) fn draw_operations(&self, svg: &mut String) {
        let theme = &self.theme;
        for (operation, from, to) in self.operations() {
            let lane = self.layout.nodes[self.rows[operation.called].node];
            let (left, right) = (self.x(from), self.x(to).max(self.x(from) + 2.0));
            let (meaning, colour, width) = match (operation.is_proof, wording::is_experiment(self.trace)) {
                (true, _) => ("operation in the violation", &theme.bad.light, 2.5),
                (false, true) => ("state of a node", &theme.ink.light, 0.6),
                (false, false) => ("numbered operation, from call to return", &theme.ink.light, 0.6),
            };
            let style = format!(
                "fill=\"{colour}\" fill-opacity=\"0.05\" stroke=\"{colour}\" stroke-width=\"{width}\""
            );
            put(
                svg,
                &lane.rectangle((left, right), &format!("fill=\"{}\" opacity=\"0.7\"", theme.paper.light)),
            );
            put(svg, &lane.rectangle((left, right), &style));
            self.legend.add_area(meaning, &style);

            self.draw_in_box(lane, (left, right), &wording::operation(self.trace, operation));
        }
    }

    /// Draws text on one or two lines, without its arguments if necessary, and keeps other labels off the box.
    fn draw_in_box(&self, lane: Lane, (left, right): (f64, f64), text: &str) {
        let (name, room) = (wording::name_in(text), right - left - 2.0 * PADDING);
        let choices = [vec![text], wrapped(text), vec![name], wrapped(name)];
        let lines = choices.iter().find(|lines| widest(lines) <= room).unwrap_or(&choices[0]);
        for (row, line) in lines.iter().enumerate() {
            let y = lane.middle() + (row as f64 - (lines.len() - 1) as f64 / 2.0) * LINE;
            self.fitted(left + PADDING, y, line, room, "");
        }
        for offset in [-LINE, 0.0, LINE] {
            self.labels.occupy(TextBox { left, right, y: lane.middle() + offset });
        }
    }

    /// Draws a client's line wherever it has no operation, and its notes if it has none at all.
    pub(super) fn draw_client(&self, svg: &mut String, node: usize) {
        let (y, ink) = (self.middle(node), &self.theme.ink.light);
        let own = self.operations().filter(|(operation, ..)| self.rows[operation.called].node == node);
        let mut idle = self.from;
        for (from, to) in own.map(|(_, from, to)| (from, to)).chain([(self.to, self.to)]) {
            if idle < from {
                let (left, right) = (self.x(idle), self.x(from));
                put(
                    svg,
                    &format!("<path d=\"M{left:.1} {y}H{right:.1}\" stroke=\"{ink}\" stroke-width=\"0.6\"/>"),
                );
            }
            idle = idle.max(to);
        }
        if self.trace.operations.iter().all(|operation| self.rows[operation.called].node != node) {
            self.draw_notes(svg, node);
        }
    }

    /// Draws each note after its event, or before it if that fits better.
    fn draw_notes(&self, svg: &mut String, node: usize) {
        let is_note = |row: &&Row<'_>| {
            let is_told = matches!(row.kind, Kind::Note | Kind::Fault | Kind::Crashed);
            row.node == node && is_told && row.at >= self.from && row.at <= self.to
        };
        let mut notes = self.rows.iter().filter(is_note).peekable();
        let mut free = self.theme.lane.names;
        while let Some(row) = notes.next() {
            let (x, top) = (self.x(row.at), self.layout.nodes[node].top);
            let (from, to) = (top + 2.0, self.middle(node));
            let colour = &self.theme.messages["other"].light;
            put(svg, &format!("<path d=\"M{x:.1} {from}V{to}\" stroke=\"{colour}\" stroke-width=\"2\"/>"));
            let next = notes.peek().map_or(WIDTH, |next| self.x(next.at));
            let (after, before, y) = (next - x - 8.0, x - free - 8.0, top + 8.0);
            if self.is_step(row) {
                free = x;
            } else if after >= before || after >= width_of(row.text) {
                self.fitted(x + 4.0, y, row.text, after, "");
                free = x + 4.0 + width_of(row.text).min(after);
            } else {
                self.fitted(x - 4.0, y, row.text, before, "text-anchor=\"end\"");
                free = x;
            }
        }
    }
}
