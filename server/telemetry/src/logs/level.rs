//! The log level, global or per target. It can be changed while the process runs.

use std::sync::OnceLock;

use tracing_subscriber::filter::EnvFilter;
use tracing_subscriber::{Registry, reload};

use super::Error;

/// The target of the warning with the set-up link. A new installation needs it, so it is logged at every level.
pub const SETUP_LINK_TARGET: &str = "hubbub::setup_link";

/// Levels for targets that the filter does not name. The first three are noisy: ractor's spans at INFO double the cost of a send, Raft
/// logs every step, and the database driver logs every connection.
const TARGET_DEFAULTS: [(&str, &str); 4] =
    [("ractor", "warn"), store::cql::DRIVER_LOG_FILTER, cluster::membership::OPENRAFT_LOG_FILTER, (SETUP_LINK_TARGET, "warn")];

pub(super) type Handle = reload::Handle<EnvFilter, Registry>;

static LEVEL: OnceLock<Handle> = OnceLock::new();

/// Stores the handle that `set_level` uses.
pub(super) fn set_handle(handle: Handle) {
    let _ = LEVEL.set(handle);
}

pub(super) fn has_handle() -> bool {
    LEVEL.get().is_some()
}

/// Fails with `Error::Level` if the level is invalid.
pub fn check(level: &str) -> Result<(), Error> {
    filter(level).map(|_| ())
}

/// Takes effect from the next event. Fails with `Error::Level` or `Error::NotStarted`.
pub fn set_level(level: &str) -> Result<(), Error> {
    let filter = filter(level)?;
    LEVEL.get().ok_or(Error::NotStarted)?.reload(filter).map_err(|_| Error::NotStarted)
}

pub fn level() -> Option<String> {
    LEVEL.get()?.with_current(ToString::to_string).ok()
}

pub(super) fn filter(level: &str) -> Result<EnvFilter, Error> {
    let refused = || Error::Level(level.to_owned());
    if level.trim().is_empty() || level.len() > 1024 {
        return Err(refused());
    }
    let unnamed = TARGET_DEFAULTS.iter().filter(|(target, _)| !level.contains(target)).map(|(target, level)| format!(",{target}={level}"));
    let text: String = std::iter::once(level.to_owned()).chain(unnamed).collect();
    // `EnvFilter` would treat any bare word as a target name, so only levels are accepted as bare words.
    let is_valid = level.split(',').all(|word| word.contains('=') || word.trim().parse::<tracing::Level>().is_ok() || word == "off");
    if !is_valid {
        return Err(refused());
    }
    EnvFilter::builder().parse(text).map_err(|_| refused())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_valid_levels_and_rejects_typos() {
        let default = filter("info").unwrap().to_string();
        assert!(TARGET_DEFAULTS.iter().all(|(target, default_level)| default.contains(&format!("{target}={default_level}"))));
        assert!(filter("warn,hubbub=debug").is_ok());
        assert!(!filter("info,ractor=debug").unwrap().to_string().contains("ractor=warn"));
        for level in ["", "infoo", "info,,", "hubbub=loud", "x y"] {
            assert!(filter(level).is_err(), "{level}");
        }
    }
}
