//! File storage and media processing.

pub mod html;
pub mod location;
pub mod picture;
pub mod sniff;
pub mod storage;
mod tool;
pub mod video;
