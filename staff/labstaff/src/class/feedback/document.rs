//! A simple document that renders as one HTML file, or as plain text.

use lab::show::xml::escaped;
use labtrace::report::wrap;

const STYLE: &str = "\
:root { color-scheme: light dark; }
body { font: 16px/1.5 system-ui, sans-serif; max-width: 52rem; margin: 2rem auto; padding: 0 1rem; }
h1, td { overflow-wrap: break-word; }
h1 { font-size: 1.5rem; }
h2 { font-size: 1.2rem; margin-top: 2.5rem; }
pre { font: 13px/1.5 ui-monospace, monospace; padding: 8px; overflow: auto; background: light-dark(#f1f3f5, #20252b); }
table { border-collapse: collapse; width: 100%; margin: 1rem 0; font-size: 14px; }
td, th { text-align: left; vertical-align: top; padding: 3px 16px 3px 0; border-bottom: 1px solid #8884; }
tr > :last-child { text-align: right; white-space: nowrap; padding-right: 0; }
tfoot { font-weight: bold; }
summary { cursor: pointer; }
";

const WIDTH: usize = 80;

pub(super) enum Block {
    Heading(String),
    /// Links refer to it by its number.
    NumberedHeading(usize, String),
    Paragraph(String),
    Preformatted(String),
    /// Preformatted text that the reader can fold and unfold.
    Fold {
        title: String,
        text: String,
        is_open: bool,
    },
    /// A link to a file beside the page.
    Link {
        title: String,
        file: String,
    },
    /// The last column holds numbers.
    Table {
        titles: &'static [&'static str],
        rows: Vec<Vec<String>>,
        totals: Vec<Vec<String>>,
    },
}

pub(crate) struct Document {
    pub(super) title: String,
    pub(super) blocks: Vec<Block>,
}

impl Document {
    /// Removes the links to other files.
    pub(crate) fn self_contained(mut self) -> Document {
        self.blocks.retain(|block| !matches!(block, Block::Link { .. }));
        self
    }

    pub(crate) fn html(&self) -> String {
        html_page(&self.title, "", &String::from_iter(self.blocks.iter().map(Block::html)))
    }

    pub(crate) fn text(&self) -> String {
        let blocks = self.blocks.iter().map(|block| format!("\n{}\n", block.text().trim_end()));
        format!("{}\n{}", self.title, String::from_iter(blocks))
    }
}

/// A complete page, with additional CSS in `style`.
pub(crate) fn html_page(title: &str, style: &str, body: &str) -> String {
    let title = escape(title);
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" \
         content=\"width=device-width\">\n<title>{title}</title>\n<style>\n{STYLE}{style}</style>\n\
         <h1>{title}</h1>\n{body}</html>\n"
    )
}

impl Block {
    fn html(&self) -> String {
        let html = match self {
            Block::Heading(text) => element("h2", text),
            Block::NumberedHeading(number, text) => {
                format!("<h2 id=\"{number}\">{number}. {}</h2>", escape(text))
            }
            Block::Paragraph(text) => element("p", text),
            Block::Preformatted(text) => element("pre", text),
            Block::Fold { title, text, is_open } => {
                let open = if *is_open { " open" } else { "" };
                format!("<details{open}>{}{}</details>", element("summary", title), element("pre", text))
            }
            Block::Link { title, file } => {
                format!("<p><a href=\"{}\">{}</a></p>", escape(file), escape(title))
            }
            Block::Table { titles, rows, totals } => {
                let [rows, totals] =
                    [rows, totals].map(|rows| String::from_iter(rows.iter().map(|cells| row("td", cells))));
                format!("<table>\n{}{rows}<tfoot>\n{totals}</tfoot></table>", row("th", titles))
            }
        };
        html + "\n"
    }

    fn text(&self) -> String {
        match self {
            Block::Heading(text) => format!("{}\n{}", "-".repeat(WIDTH), wrap(text, WIDTH).join("\n")),
            Block::NumberedHeading(number, text) => Block::Heading(format!("{number}. {text}")).text(),
            Block::Paragraph(text) => wrap(text, WIDTH).join("\n"),
            Block::Preformatted(text) | Block::Fold { text, .. } => text.clone(),
            Block::Link { title, file } => format!("{title}: {file}"),
            Block::Table { titles, rows, totals } => {
                let titles = Vec::from_iter(titles.iter().map(|title| (*title).to_owned()));
                [&titles].into_iter().chain(rows).chain(totals).map(|cells| text_row(cells)).collect()
            }
        }
    }
}

/// A row with its number first, so that the rest can wrap.
fn text_row(cells: &[String]) -> String {
    const NUMBER: usize = 12;
    let (number, others) = cells.split_last().expect("a row has cells");
    let others = Vec::from_iter(others.iter().map(String::as_str).filter(|cell| !cell.is_empty())).join("; ");
    let lines = wrap(&others, WIDTH - NUMBER - 2);
    format!("{number:>NUMBER$}  {}\n", lines.join(&format!("\n{:NUMBER$}  ", "")))
}

fn row(tag: &str, cells: &[impl AsRef<str>]) -> String {
    format!("<tr>{}</tr>\n", String::from_iter(cells.iter().map(|cell| element(tag, cell.as_ref()))))
}

fn element(tag: &str, text: &str) -> String {
    format!("<{tag}>{}</{tag}>", escape(text))
}

/// Escapes text for HTML.
pub(crate) fn escape(text: &str) -> String {
    escaped(text, |letter| if letter == '\n' { "\n" } else { " " })
}
