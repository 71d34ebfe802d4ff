//! Tests the listener and I/O workers over loopback sockets, with the test standing in for the actors.

mod attention;
mod capacity;
mod fallback;
mod frames;
mod full_load;
mod heartbeats;
mod hello;
mod keep_alive;
mod leases;
mod limits;
mod listener;
mod many_rooms;
mod member_runs;
mod moves;
mod properties;
mod rooms;
mod slow;
mod ticks;
mod tls;
mod viewer_limits;
mod viewers;
