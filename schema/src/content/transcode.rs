//! Pure. Serializes custom data straight from its MessagePack encoding, without building its tree.

use std::cell::Cell;

use rmp::{Marker, decode};
use serde::ser::{Serialize, SerializeMap, SerializeSeq, Serializer};

const OWN_ENCODING: &str = "`Custom::pack` wrote these bytes";

/// The unread bytes. Each serialization consumes one value.
pub(super) struct Encoded<'a>(Cell<&'a [u8]>);

impl<'a> Encoded<'a> {
    pub fn new(msgpack: &'a [u8]) -> Self {
        Self(Cell::new(msgpack))
    }

    fn read<T, E: std::fmt::Debug>(&self, decode: impl FnOnce(&mut &'a [u8]) -> Result<T, E>) -> T {
        let mut rest = self.0.get();
        let value = decode(&mut rest).expect(OWN_ENCODING);
        self.0.set(rest);
        value
    }
}

impl Serialize for Encoded<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match Marker::from_u8(self.0.get()[0]) {
            Marker::FixMap(_) | Marker::Map16 | Marker::Map32 => {
                let length = self.read(decode::read_map_len) as usize;
                let mut map = serializer.serialize_map(Some(length))?;
                for _ in 0..length {
                    map.serialize_key(self)?;
                    map.serialize_value(self)?;
                }
                map.end()
            }
            Marker::FixArray(_) | Marker::Array16 | Marker::Array32 => {
                let length = self.read(decode::read_array_len) as usize;
                let mut items = serializer.serialize_seq(Some(length))?;
                for _ in 0..length {
                    items.serialize_element(self)?;
                }
                items.end()
            }
            Marker::FixStr(_) | Marker::Str8 | Marker::Str16 | Marker::Str32 => {
                let length = self.read(decode::read_str_len) as usize;
                let (text, rest) = self.0.get().split_at(length);
                self.0.set(rest);
                serializer.serialize_str(str::from_utf8(text).expect(OWN_ENCODING))
            }
            Marker::Null => {
                self.read(decode::read_nil);
                serializer.serialize_unit()
            }
            Marker::True | Marker::False => serializer.serialize_bool(self.read(decode::read_bool)),
            Marker::F64 => serializer.serialize_f64(self.read(decode::read_f64)),
            Marker::FixNeg(_) | Marker::I8 | Marker::I16 | Marker::I32 | Marker::I64 => {
                serializer.serialize_i64(self.read(decode::read_int::<i64, _>))
            }
            _ => serializer.serialize_u64(self.read(decode::read_int::<u64, _>)),
        }
    }
}
