//! Pure. The patterns that exclude paths from a folder sync, in the syntax of `.gitignore`.

use std::sync::LazyLock;

use regex::Regex;
use unicode_normalization::UnicodeNormalization;

/// Backups, unfinished downloads, system directories and secrets. They precede the user's patterns, which can therefore undo them.
const DEFAULTS: &str = r"*~ \#*# .*.sw[a-p] *.tmp *.TMP *.crdownload *.crswap *.part *.partial *.download *.kate-swp .goutputstream-*
    .fuse_hidden* .nfs[0-9a-f]* .Trash .Trash-* .Trashes .TemporaryItems .Spotlight-V100 .fseventsd $RECYCLE.BIN .env .env.* !.env.example";

static DEFAULT_RULES: LazyLock<Vec<Rule>> = LazyLock::new(|| DEFAULTS.split_whitespace().filter_map(Rule::parse).collect());

#[derive(Default)]
pub struct IgnoreRules(Vec<Rule>);

struct Rule {
    expression: Regex,
    is_negated: bool,
    directories_only: bool,
}

impl IgnoreRules {
    /// Adds the lines of `text` to the default patterns.
    pub fn parse(text: &str) -> Result<Self, String> {
        let text: String = text.trim_start_matches('\u{feff}').replace("\r\n", "\n").nfc().collect();
        let mut rules = Vec::new();
        for (number, line) in (1..).zip(text.split(['\n', '\r'])).filter(|(_, line)| !line.trim().is_empty() && !line.starts_with('#')) {
            let rule = Rule::parse(line).filter(|_| !line.contains('\0'));
            rules.push(rule.ok_or_else(|| format!("line {number} is not a valid pattern; check its brackets and backslashes"))?);
        }
        Ok(Self(rules))
    }

    /// Whether the last matching pattern excludes the path. The caller must check the path's parents too.
    pub fn excludes(&self, path: &str, is_directory: bool) -> bool {
        let path: String = path.nfc().collect();
        let last =
            DEFAULT_RULES.iter().chain(&self.0).rfind(|rule| (is_directory || !rule.directories_only) && rule.expression.is_match(&path));
        last.is_some_and(|rule| !rule.is_negated)
    }
}

impl Rule {
    fn parse(line: &str) -> Option<Self> {
        let line = if line.ends_with("\\ ") { line } else { line.trim_end() };
        let pattern = line.strip_prefix('!').unwrap_or(line).trim_end_matches('/');
        let mut expression = String::from(if pattern.contains('/') { "(?s)^" } else { "(?s)(?:^|/)" });
        for name in pattern.trim_start_matches('/').split_inclusive('/') {
            match name {
                "**/" => expression += "(?:.*/)?",
                "**" => expression += ".+",
                _ => expression += &translate(name)?,
            }
        }
        let expression = Regex::new(&(expression + "$")).ok()?;
        Some(Self { expression, is_negated: line.starts_with('!'), directories_only: line.ends_with('/') })
    }
}

/// Turns the wildcards of one name into a regular expression.
fn translate(name: &str) -> Option<String> {
    let mut expression = String::new();
    let mut rest = name.chars();
    while let Some(next) = rest.next() {
        expression += &match next {
            '*' => "[^/]*".to_owned(),
            '?' => "[^/]".to_owned(),
            '[' => {
                let (class, tail) = rest.as_str().split_once(']').filter(|(class, _)| !class.starts_with("[:"))?;
                let (negation, members) = class.strip_prefix(['!', '^']).map_or(("", class), |members| ("^", members));
                rest = tail.chars();
                format!("[[{negation}{}]&&[^/]]", regex::escape(members).replace(r"\-", "-"))
            }
            '\\' => regex::escape(&rest.next()?.to_string()),
            literal => regex::escape(&literal.to_string()),
        };
    }
    Some(expression)
}
