//! File storage and media processing.

pub mod html;
pub mod picture;
pub mod sniff;
pub mod storage;
pub mod video;
