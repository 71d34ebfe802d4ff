//! Tests that run the `hubbub` binary as a separate process.

mod access;
mod bench;
mod chat;
mod cli;
mod cluster;
mod damage;
mod import;
mod kill;
mod logs;
mod release;
mod replay;
mod serving;
mod store_process;
mod support {
    pub mod certificate;
    pub mod cluster;
    pub mod collector;
    pub mod fallback_client;
    pub mod interrupt;
    pub mod interrupted_restore;
    pub mod store_process;
    #[allow(dead_code, reason = "the edge tests use the rest")]
    pub mod ws_client;
}
