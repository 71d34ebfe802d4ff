//! Pure. An HTML builder. All data from a run is treated as text and is escaped here and nowhere else.

use std::fmt::{Display, Write};

#[derive(Debug, Default)]
pub struct Markup(String);

/// A table cell. Numbers are right-aligned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cell<'a> {
    Text(&'a str),
    Number(&'a str),
    /// A status word and its CSS class.
    Status(&'a str, &'static str),
}

impl Markup {
    /// Appends unescaped HTML. It must never contain data from a run.
    pub fn raw(&mut self, html: &str) -> &mut Self {
        self.0.push_str(html);
        self
    }

    pub fn text(&mut self, text: impl Display) -> &mut Self {
        for char in text.to_string().chars() {
            match char {
                '<' => self.0.push_str("&lt;"),
                '>' => self.0.push_str("&gt;"),
                '&' => self.0.push_str("&amp;"),
                '"' => self.0.push_str("&quot;"),
                '\'' => self.0.push_str("&#39;"),
                // Control characters are invalid in HTML.
                char if char.is_control() && char != '\n' && char != '\t' => self.0.push('\u{fffd}'),
                char => self.0.push(char),
            }
        }
        self
    }

    /// `<name class="class">text</name>`.
    pub fn element(&mut self, name: &'static str, class: &'static str, text: impl Display) -> &mut Self {
        self.open(name, class).text(text).close(name)
    }

    pub fn open(&mut self, name: &'static str, class: &'static str) -> &mut Self {
        // Writing to a `String` cannot fail.
        match class {
            "" => write!(self.0, "<{name}>").ok(),
            class => write!(self.0, "<{name} class=\"{class}\">").ok(),
        };
        self
    }

    pub fn close(&mut self, name: &'static str) -> &mut Self {
        write!(self.0, "</{name}>").ok();
        if matches!(name, "p" | "h1" | "h2" | "h3" | "tr" | "table" | "section" | "div" | "li" | "figure" | "pre" | "header") {
            self.0.push('\n');
        }
        self
    }

    /// Appends a table that scrolls horizontally if it is too wide.
    pub fn table<'a>(&mut self, headers: &[&str], rows: impl IntoIterator<Item = Vec<Cell<'a>>>) -> &mut Self {
        // A scrollable region must be reachable by keyboard.
        self.raw("<div class=\"wide\" tabindex=\"0\" role=\"group\">").open("table", "").raw("<thead><tr>");
        for (index, header) in headers.iter().enumerate() {
            self.element("th", if index == 0 { "" } else { "number" }, header);
        }
        self.raw("</tr></thead><tbody>");
        for row in rows {
            self.open("tr", "");
            for cell in row {
                match cell {
                    Cell::Text(text) => self.element("td", "", text),
                    Cell::Number(text) => self.element("td", "number", text),
                    Cell::Status(text, class) => self.element("td", class, text),
                };
            }
            self.close("tr");
        }
        self.raw("</tbody>").close("table").close("div")
    }

    pub fn into_string(self) -> String {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_escaped() {
        let mut markup = Markup::default();
        markup.element("p", "", "<script>alert('1')</script> & \"\u{7}");
        assert_eq!(markup.into_string(), "<p>&lt;script&gt;alert(&#39;1&#39;)&lt;/script&gt; &amp; &quot;\u{fffd}</p>\n");
    }
}
