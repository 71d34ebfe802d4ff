//! A whole node without sockets: real actors on a store in memory, with a test in the place of a lot.

mod asleep;
mod behind;
mod bounds;
mod calls;
mod compact;
mod confirmed;
mod counted;
mod emoji;
mod erasure;
mod exactly_once;
mod full_disk;
mod greeting;
mod hand_over;
mod kept;
mod periodic_store;
mod power_cut;
mod presence;
mod reactions;
mod restart;
mod rooms;
mod subscribers;
mod together;
mod unsaved;
mod upkeep;
mod world;
