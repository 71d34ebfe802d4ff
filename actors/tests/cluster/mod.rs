//! Several complete nodes on an in-memory network and one store. Each test assigns the slots; Raft membership is not involved.

mod budget;
mod connect_cost;
mod failover_cost;
mod hundred_nodes;
mod interruptions;
mod long_tails;
mod lookups;
mod many_rooms;
mod mentions;
mod moves;
mod notices;
mod orphans;
mod overload;
mod peer_messages;
mod presence;
mod reasons;
mod reconnects;
mod rereads;
mod rooms;
mod seeds;
mod sessions;
mod snapshots;
mod unavailable;
mod unkeyed;
mod viewers;
mod zombie;
