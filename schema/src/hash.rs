//! Hash maps for the message path. The hasher is faster than the standard one on short keys such as IDs.
//!
//! Clients choose some IDs, so each map has its own random seed. The hasher is not cryptographic.

use std::collections::HashMap;

pub type FastMap<K, V> = HashMap<K, V, foldhash::fast::RandomState>;
