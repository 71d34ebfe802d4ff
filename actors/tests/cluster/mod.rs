//! Several nodes without sockets, over a net in memory and one store: who has what, the test says. Membership is not part of it.

mod comeback;
mod lookups;
mod many_rooms;
mod member;
mod mentions;
mod moves;
mod notices;
mod orphans;
mod rooms;
mod seeds;
mod seen;
mod sessions;
mod words;
mod world;
mod zombie;
