//! Handlers for moderation, the audit log and engagement.

mod access;
pub mod audit;
pub mod blocks;
pub mod engagement;
pub mod profiles;
pub mod reports;
pub mod requests;
pub mod rooms;
pub mod rules;
pub mod sanctions;
