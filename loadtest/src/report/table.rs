//! Pure. The table and the number format of every report. A table displays as text; `html` renders the same table as HTML.

use std::fmt::{self, Display};

use super::screen::grouped;

/// The class of a right-aligned cell.
const NUMBER: &str = "number";

pub struct Cell {
    pub text: String,
    /// A CSS class.
    pub class: &'static str,
}

/// A row for each item. Each column is a title and a function of the item.
pub struct Table<R> {
    items: Vec<R>,
    pub header: Vec<Cell>,
    pub rows: Vec<Vec<Cell>>,
}

impl<R: Copy> Table<R> {
    pub fn of(items: impl IntoIterator<Item = R>) -> Self {
        let items = Vec::from_iter(items);
        Self { header: Vec::new(), rows: items.iter().map(|_| Vec::new()).collect(), items }
    }

    /// Adds a left-aligned column.
    pub fn text<T: Display>(self, title: &str, text: impl Fn(R) -> T) -> Self {
        self.styled(title, |item| (text(item), ""))
    }

    /// Adds a right-aligned column.
    pub fn value<T: Display>(self, title: &str, value: impl Fn(R) -> T) -> Self {
        self.styled(title, |item| (value(item), NUMBER))
    }

    pub fn number(self, title: &str, value: impl Fn(R) -> f64) -> Self {
        self.value(title, |item| number(value(item)))
    }

    /// Adds a column whose cells each have their own CSS class.
    pub fn styled<T: Display>(mut self, title: &str, cell: impl Fn(R) -> (T, &'static str)) -> Self {
        let mut title = Cell { text: title.to_owned(), class: "" };
        for (item, row) in self.items.iter().zip(&mut self.rows) {
            let (text, class) = cell(*item);
            if class == NUMBER {
                title.class = NUMBER;
            }
            row.push(Cell { text: text.to_string(), class });
        }
        self.header.push(title);
        self
    }
}

/// Columns are as wide as their content. A table without rows is empty, and so is a header without titles.
impl<R> Display for Table<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let has_header = !self.rows.is_empty() && self.header.iter().any(|title| !title.text.is_empty());
        let lines: Vec<_> = has_header.then_some(&self.header).into_iter().chain(&self.rows).collect();
        let width = |column: usize| lines.iter().map(|line| line[column].text.chars().count()).max().unwrap_or(0);
        let widths: Vec<_> = (0..self.header.len()).map(width).collect();
        for line in lines {
            let pad = |(Cell { text, class }, &width): (&Cell, &usize)| match *class {
                NUMBER => format!("{text:>width$}"),
                _ => format!("{text:<width$}"),
            };
            let cells: Vec<_> = line.iter().zip(&widths).map(pad).collect();
            writeln!(f, "{}", cells.join("  ").trim_end())?;
        }
        Ok(())
    }
}

/// Formats a value with about three significant digits, or as a dash if it is not finite.
pub fn number(value: f64) -> String {
    match value.abs() {
        size if !size.is_finite() => "–".to_owned(),
        size if size >= 1000.0 || size.fract() == 0.0 => format!("{}{}", if value < 0.0 { "-" } else { "" }, grouped(size.round() as u64)),
        10.0.. => format!("{value:.1}"),
        1.0.. => format!("{value:.2}"),
        _ => format!("{value:.3}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_fit_their_content_and_empty_tables_print_nothing() {
        let table = |items: &[(&str, f64)]| Table::of(items).text("name", |it| it.0).number("µs", |it| it.1).to_string();
        assert_eq!(table(&[("a", 1.5), ("longer", 12_345.6)]), "name        µs\na         1.50\nlonger  12,346\n");
        assert_eq!(table(&[]), "");
    }

    #[test]
    fn numbers_keep_their_sign_and_significant_digits() {
        assert_eq!([-1_500.2, 120.44, 0.0123, 0.0, f64::NAN].map(number), ["-1,500", "120.4", "0.012", "0", "–"]);
    }
}
