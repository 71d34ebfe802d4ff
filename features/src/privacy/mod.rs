//! A user's rights over their data: export and erasure. Both find the user's events through the author index.

mod archive;
mod contributions;
mod eraser;
mod erasures;
mod export_content;
mod exports;
mod index;
mod leave;
mod ledger;

pub use contributions::{Contributions, DocumentData};
pub use eraser::{Accounts, Eraser};
pub use erasures::{Erasures, is_erased};
pub use exports::Exports;
pub use index::{Indexer, rooms as rooms_ever_joined};
pub(crate) use leave::hand_over;
pub use ledger::{Ledger, LedgerEntry};
