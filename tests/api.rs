//! Tests that run parts of a node, or a whole node, inside the test process.

mod auth;
mod edge;
mod fuzz;
mod http;
mod node;
mod reference;
mod support {
    pub mod api;
    pub mod auth;
    pub mod certificate;
    pub mod edge;
    pub mod fallback_client;
    pub mod router;
    pub mod server;
    pub mod tls_client;
    pub mod ws_client;
}
