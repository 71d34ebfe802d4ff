//! Tests of the REST API, including malicious input, over loopback HTTP with real actors and a simulated store.

mod accounts;
mod authorization;
mod bodies;
mod browser;
mod input;
mod invite_links;
mod pages;
mod races;
mod rooms;
mod shortcuts;
mod users;
mod work;
