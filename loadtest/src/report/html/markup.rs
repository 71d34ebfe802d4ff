//! Pure. An HTML builder. All data from a run is treated as text and is escaped here and nowhere else.

use std::fmt::{Display, Write};

use crate::report::sections::Page;
use crate::report::table::{Cell, Table};

#[derive(Debug, Default)]
pub struct Markup(String);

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
        if matches!(name, "p" | "h1" | "h2" | "tr" | "table" | "div" | "figure" | "pre" | "header") {
            self.0.push('\n');
        }
        self
    }

    fn row(&mut self, element: &'static str, cells: &[Cell]) -> &mut Self {
        self.open("tr", "");
        for Cell { text, class } in cells {
            self.element(element, class, text);
        }
        self.close("tr")
    }

    pub fn into_string(self) -> String {
        self.0
    }
}

impl Page for Markup {
    fn heading(&mut self, text: &str) {
        self.element("h2", "", text);
    }

    fn paragraph(&mut self, class: &'static str, text: impl Display) {
        self.element("p", class, text);
    }

    fn facts(&mut self, facts: &[(&str, String)]) {
        self.raw("<dl>");
        for (name, value) in facts {
            self.element("dt", "", name).element("dd", "", value);
        }
        self.raw("</dl>");
    }

    /// The table scrolls horizontally if it is too wide.
    fn table<R>(&mut self, table: &Table<R>) {
        if table.rows.is_empty() {
            return;
        }
        // A scrollable region must be reachable by keyboard.
        self.raw("<div class=\"wide\" tabindex=\"0\" role=\"group\"><table><thead>");
        self.row("th", &table.header).raw("</thead><tbody>");
        for row in &table.rows {
            self.row("td", row);
        }
        self.raw("</tbody>").close("table").close("div");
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
