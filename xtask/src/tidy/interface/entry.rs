//! An interface is a sorted list of entries. The key of an entry is a path such as `a::Type`, `a::Type.field`, `a::Type::method()` or
//! `a::Type as Trait`.

use std::collections::BTreeMap;
use std::path::PathBuf;

/// The signature of each key.
pub type Interface = BTreeMap<String, String>;

pub struct Entry {
    pub signature: String,
    pub addition: Addition,
    pub file: PathBuf,
}

/// What it means if the release lacks an entry.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Addition {
    /// A trait implementation or a `Property`. Neither can be hidden.
    Allowed,
    MustBeHidden,
    /// It extends something whose every member callers must list.
    Breaks(Property),
}

/// A use of an item that can be lost while the item remains. Its entry is the item's key followed by the suffix.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Property {
    AllFields,
    AllVariants,
    AllRequiredItems,
    Const,
    Provided,
    /// A type alias provides neither the constructor of a tuple or unit struct, nor `use Enum::Variant`.
    NotAlias,
}

impl Property {
    pub const ALL: [Self; 6] = [Self::AllFields, Self::AllVariants, Self::AllRequiredItems, Self::Const, Self::Provided, Self::NotAlias];

    pub fn suffix(self) -> &'static str {
        match self {
            Self::AllFields => " [constructible]",
            Self::AllVariants => " [exhaustive]",
            Self::AllRequiredItems => " [implementable]",
            Self::Const => " [const]",
            Self::Provided => " [provided]",
            Self::NotAlias => " [not an alias]",
        }
    }
}

/// One line per entry, with a tab before the signature.
pub fn to_text(entries: &BTreeMap<String, Entry>) -> String {
    entries.iter().map(|(key, entry)| format!("{key}\t{}", entry.signature).trim_end().to_owned() + "\n").collect()
}

pub fn from_text(text: &str) -> Interface {
    text.lines()
        .map(|line| line.split_once('\t').unwrap_or((line, "")))
        .map(|(key, signature)| (key.to_owned(), signature.to_owned()))
        .collect()
}
