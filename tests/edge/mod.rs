//! The edge over real sockets on the loopback: a door, lots, and a test in the place of the actors.

mod certificate;
mod client;
mod door;
mod frames;
mod hello;
mod limits;
mod many_rooms;
mod properties;
mod read_window;
mod rooms;
mod secure;
mod slow;
mod tls;
mod world;
