//! Renders a section of the book into the class's page, which may be opened on a machine without the kit.

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd, html};

use super::book::Section;

/// The sections that a page links to. Each is visible only while it is the link's target.
#[derive(Default)]
pub(super) struct Excerpts(Vec<(String, Section)>);

impl Excerpts {
    /// A link to a section, with the HTML `title`.
    pub(super) fn link(&mut self, title: String, section: Section) -> String {
        if section.text.is_empty() {
            return title;
        }
        let number = self.0.iter().position(|(_, known)| *known == section).unwrap_or(self.0.len());
        let link = format!("<a href=\"#book-{number}\">{title}</a>");
        if number == self.0.len() {
            self.0.push((title, section));
        }
        link
    }

    pub(super) fn html(&self) -> String {
        let mut html = String::new();
        for (number, (title, section)) in self.0.iter().enumerate() {
            html += &format!(
                "<section class=\"excerpt\" id=\"book-{number}\">\n<h2>{title}</h2>\n<p>From the book, which <code>cargo lab \
                 book</code> opens. <a href=\"#top\">Back to the overview</a></p>\n{}</section>\n",
                excerpt(&section.text)
            );
        }
        html
    }
}

/// The text as HTML that needs no other file: a link becomes its text, and a picture its description.
fn excerpt(markdown: &str) -> String {
    let events = Parser::new_ext(markdown, Options::ENABLE_TABLES).filter_map(|event| match event {
        Event::Start(Tag::Image { .. }) => Some(Event::Start(Tag::Emphasis)),
        Event::End(TagEnd::Image) => Some(Event::End(TagEnd::Emphasis)),
        Event::Start(Tag::Link { .. }) | Event::End(TagEnd::Link) => None,
        // The answer to a question stays folded.
        Event::Html(ref tag)
            if ["<details", "</details", "<summary"].iter().any(|name| tag.starts_with(name)) =>
        {
            Some(event)
        }
        Event::Html(_) | Event::InlineHtml(_) => None,
        other => Some(other),
    });
    let mut text = String::new();
    html::push_html(&mut text, events);
    text
}
