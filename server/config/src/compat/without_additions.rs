//! The released functions that load and render a configuration. They omit the keys of `Additions`.

use std::path::Path;

use crate::additions::table;
use crate::{Error, Loaded, load_with_additions, redacted};

/// An explicit `file` must exist. Without one, `hubbub.toml` in the working directory is read if it is present.
pub fn load(file: Option<&Path>, environment: impl Iterator<Item = (String, String)>) -> Result<Loaded, Error> {
    load_with_additions(file, environment).map(|(loaded, _)| loaded)
}

impl Loaded {
    /// Renders TOML with the source of each key that was set. Secrets are redacted.
    pub fn print(&self) -> String {
        self.print_sections(table(&self.config))
    }

    /// Renders JSON. Secrets are redacted.
    pub fn to_json(&self) -> serde_json::Value {
        serde_json::to_value(redacted("", table(&self.config).into())).unwrap_or_default()
    }
}
