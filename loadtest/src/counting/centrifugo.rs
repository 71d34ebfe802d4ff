//! Pure. The frequent messages of Centrifugo's JSON protocol, matched without decoding them.

use super::adapter::{Kind, leading_number};

pub const PATH: &str = "/connection/websocket";
/// Also the answer.
pub const PING: &[u8] = b"{}";

/// `text` must contain nothing that JSON would escape.
pub fn publish(id: u64, channel: &str, text: &str) -> String {
    format!(r#"{{"id":{id},"publish":{{"channel":"{channel}","data":"{text}"}}}}"#)
}

/// A publication counts only if it carries its stream offset.
pub fn classify(line: &[u8]) -> Kind {
    const OFFSET: &[u8] = br#""offset":"#;
    if line.starts_with(br#"{"push":"#)
        && let Some(at) = line.windows(OFFSET.len()).rposition(|window| window == OFFSET)
    {
        return Kind::Event(Some(leading_number(&line[at + OFFSET.len()..])));
    }
    match line.strip_prefix(br#"{"id":"#) {
        Some(rest) if rest.ends_with(br#","publish":{}}"#) => Kind::Accepted(leading_number(rest) as u32),
        _ => Kind::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_publications_with_an_offset_and_successful_replies_are_known() {
        assert_eq!(classify(br#"{"push":{"channel":"room3","pub":{"data":"a","offset":12,"epoch":"x"}}}"#), Kind::Event(Some(12)));
        assert_eq!(classify(br#"{"push":{"channel":"room3","pub":{"data":"a","time":12}}}"#), Kind::Unknown);
        assert_eq!(classify(br#"{"push":{"channel":"room3","unsubscribe":{"code":2500}}}"#), Kind::Unknown);
        assert_eq!(classify(br#"{"id":7,"publish":{}}"#), Kind::Accepted(7));
        assert_eq!(classify(br#"{"id":7,"error":{"code":103,"message":"permission denied"}}"#), Kind::Unknown);
    }
}
