//! Pure. Parses the `traceparent` header, which names the caller's span (W3C Trace Context, section 3.2), and formats `traceresponse`,
//! which confirms that the request was traced (W3C Trace Context Level 2, section 4).

use schema::peer::trace::Parent;
use uuid::Uuid;

/// Returns `None` if the header is malformed, which must be ignored, or if the caller has not sampled the request.
pub fn parse(header: &str) -> Option<Parent> {
    let mut parts = header.trim().split('-');
    let version = parts.next()?;
    let trace = parts.next()?;
    let span = parts.next()?;
    let flags = parts.next()?;
    let is_hex = |part: &str, length: usize| part.len() == length && part.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f'));
    if !is_hex(version, 2) || version == "ff" || !is_hex(trace, 32) || !is_hex(span, 16) || !is_hex(flags, 2) {
        return None;
    }
    // Version 00 ends here, but later versions may have more fields.
    if version == "00" && parts.next().is_some() {
        return None;
    }
    let trace = u128::from_str_radix(trace, 16).ok()?;
    let span = u64::from_str_radix(span, 16).ok()?;
    let is_recorded = u8::from_str_radix(flags, 16).ok()? & 1 == 1;
    (trace != 0 && span != 0 && is_recorded).then(|| Parent { trace: Uuid::from_u128(trace), span })
}

pub fn response(parent: Parent, span: u64) -> String {
    format!("00-{:032x}-{span:016x}-01", parent.trace.as_u128())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_valid_headers_and_ignores_the_rest() {
        let good = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        let parent = parse(good).unwrap();
        assert_eq!(response(parent, parent.span), good);
        assert_eq!(parse(&good.replace("00-0", "01-0").replace("-01", "-01-more")), Some(parent));
        for bad in [
            "",
            "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00",
            "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01-more",
            "ff-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
            "00-0AF7651916CD43DD8448EB211C80319C-b7ad6b7169203331-01",
            "00-00000000000000000000000000000000-b7ad6b7169203331-01",
            "00-0af7651916cd43dd8448eb211c80319c-0000000000000000-01",
            "00-0af7651916cd43dd8448eb211c80319c-b7ad6b716920333é-01",
        ] {
            assert_eq!(parse(bad), None, "{bad}");
        }
    }
}
