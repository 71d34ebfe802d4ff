//! The server as a library. The binary (`main.rs`) only calls it; tests start the same parts in their own process.
//!
//! `cli` and `app` are here. The layers below them are the crates in `server/`, which compile separately to limit the compiler's memory.

pub mod app;
pub mod cli;

pub use {hubbub_admin as admin, hubbub_auth as auth, hubbub_backup as backup, hubbub_config as config, hubbub_telemetry as telemetry};

/// Client connections.
pub mod edge {
    pub use hubbub_edge::*;
    // The type has a method that takes `Http`, so that crate defines it.
    pub use hubbub_http::Peer;
}

/// The REST API and the web client's files.
pub mod http {
    pub use hubbub_http::{Admit, Config, Http, Peer};
}
