//! File storage and media processing.

mod compat;
pub mod html;
pub mod location;
pub mod picture;
pub mod sniff;
pub mod storage;
mod tool;
pub mod video;
