//! The `[log]` configuration section.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Logging and error reporting.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Log {
    /// Log level, or per-target levels such as `info,ractor=warn`.
    pub level: String,
    /// `json`, `pretty` or `auto` (pretty on a terminal, otherwise JSON).
    #[schemars(with = "String")]
    pub format: LogFormat,
    /// Lines per call site in 10 s; the rest are summarised in one line. 0: no limit.
    pub repeats_max: u32,
    /// Sentry-compatible DSN for error reports. Prefer `HUBBUB_LOG_SENTRY_DSN_FILE`.
    pub sentry_dsn: String,
}

impl Log {
    /// Returns the settings for a short-lived interactive command.
    pub fn quiet(&self) -> Self {
        Self { level: "warn".into(), sentry_dsn: String::new(), ..self.clone() }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LogFormat {
    /// Pretty on a terminal, JSON off one.
    #[default]
    Auto,
    Json,
    Pretty,
}

impl Default for Log {
    fn default() -> Self {
        Self { level: "info".into(), format: LogFormat::Auto, repeats_max: 20, sentry_dsn: String::new() }
    }
}
