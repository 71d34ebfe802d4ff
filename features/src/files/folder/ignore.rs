//! Pure. The patterns that exclude paths from a folder sync, in the syntax of `.gitignore`.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use ignore::gitignore::{Gitignore, GitignoreBuilder};
use regex::{Captures, Regex};
use unicode_normalization::UnicodeNormalization;

/// Backups, unfinished downloads, system directories and secrets. They precede the user's patterns, which can therefore undo them.
const DEFAULTS: &str = r"*~ \#*# .*.sw[a-p] *.tmp *.TMP *.crdownload *.crswap *.part *.partial *.download *.kate-swp .goutputstream-*
    .fuse_hidden* .nfs[0-9a-f]* .Trash .Trash-* .Trashes .TemporaryItems .Spotlight-V100 .fseventsd $RECYCLE.BIN .env .env.* !.env.example";

/// An escape, a class, `?` or a brace.
static TOKEN: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\\.|\[[!^]?.[^\]]*\]|[?{}]").expect("a valid pattern"));

/// The library's wildcards match one byte, so `?` would miss a letter such as `é`, and a private file would be uploaded. The wildcards
/// therefore list the letters that the patterns use, and every other letter of a path becomes one byte.
pub struct IgnoreRules {
    patterns: Gitignore,
    /// The characters of the patterns that are not ASCII.
    letters: BTreeSet<char>,
}

impl Default for IgnoreRules {
    fn default() -> Self {
        Self::parse("").expect("the default patterns are valid")
    }
}

impl IgnoreRules {
    /// Adds the lines of `text` to the default patterns. A line that might not exclude what it means to is an error.
    pub fn parse(text: &str) -> Result<Self, String> {
        let text: String = text.replace("\r\n", "\n").nfc().collect();
        let defaults = DEFAULTS.split_whitespace().map(|line| (0, line));
        let lines: Vec<(usize, &str)> =
            defaults.chain((1..).zip(text.split(['\n', '\r']))).filter(|(_, line)| !line.starts_with('#')).collect();
        let letters: BTreeSet<char> = lines.iter().flat_map(|(_, line)| line.chars()).filter(|c| !c.is_ascii()).collect();
        let alternatives: String = letters.iter().map(|letter| format!(",{letter}")).collect();
        let mut builder = GitignoreBuilder::new(".");
        builder.allow_unclosed_class(false);
        for (number, line) in lines {
            let mut classes = TOKEN.find_iter(line).map(|token| token.as_str()).filter(|token| token.starts_with('['));
            if classes.any(|class| !class.is_ascii() || class.contains("[:")) {
                return Err(format!("line {number} has a named class or a character that is not ASCII in brackets; use `?` instead"));
            }
            let pattern = TOKEN.replace_all(line, |token: &Captures<'_>| translate(&token[0], &alternatives));
            if line.contains('\0') || builder.add_line(None, &pattern).is_err() {
                return Err(format!("line {number} is not a valid pattern; check its brackets and backslashes"));
            }
        }
        let patterns = builder.build().map_err(|_| "the patterns are too complex; remove some".to_owned())?;
        Ok(Self { patterns, letters })
    }

    /// Whether the last matching pattern excludes the path. The caller must check the path's parents too.
    pub fn excludes(&self, path: &str, is_directory: bool) -> bool {
        let path: String = path.nfc().map(|c| if c.is_ascii() || self.letters.contains(&c) { c } else { '\x7f' }).collect();
        self.patterns.matched(path, is_directory).is_ignore()
    }
}

/// Unlike Git, the library reads braces as a list of alternatives.
fn translate(token: &str, alternatives: &str) -> String {
    if token == "{" || token == "}" {
        format!("\\{token}")
    } else if token == "?" || token.starts_with("[!") || token.starts_with("[^") {
        ["{", token, alternatives, "}"].concat()
    } else {
        token.to_owned()
    }
}
