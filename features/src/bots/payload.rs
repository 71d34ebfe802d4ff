//! Pure. Finds the JSON in the body of an incoming webhook.

use encoding_rs::UTF_8;
use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::rendered::Rendered;

const NOT_UTF_8: &str = "it is not UTF-8";

/// Accepts JSON, or a URL-encoded form with the JSON in `payload`. Senders label both as either, so the content type is not used.
/// The error quotes nothing.
pub fn parse(body: &[u8]) -> Result<Value, String> {
    let (text, is_malformed) = UTF_8.decode_with_bom_removal(body);
    if is_malformed {
        return Err(NOT_UTF_8.to_owned());
    }
    let is_object = text.trim_start().starts_with('{');
    let field = if is_object { None } else { form_urlencoded::parse(text.as_bytes()).find(|(name, _)| name == "payload") };
    let json: &str = match &field {
        // The form's parser has replaced the invalid bytes.
        Some(_) if percent_decode_str(&text).decode_utf8().is_err() => return Err(NOT_UTF_8.to_owned()),
        Some((_, value)) => value,
        None => &text,
    };
    serde_json::from_str(json).map(|Rendered(payload)| payload).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_and_forms_are_read() {
        for (body, text) in [
            ("\u{feff}{\"text\": \"a+b %26 &payload={}\"}", "a+b %26 &payload={}"),
            ("a=1&b&pay%6Coad=%7B%22text%22%3A+%22C%2B%2B+%26+%C3%BC%22%7D&c=2", "C++ & ü"),
            (r#"payload={"text": "a %26 b at 95%, disk+full"}"#, "a & b at 95%, disk full"),
        ] {
            assert_eq!(parse(body.as_bytes()).unwrap()["text"], text, "{body}");
        }
    }

    #[test]
    fn the_error_names_the_fault() {
        let cases: [(&[u8], &str); 6] = [
            (b"{'text': 'a'}", "key must be a string at line 1 column 2"),
            (b"{\"text\": \"a\nb\"}", "control character"),
            (b"payload=%7B%22text%22%3A%7D", "expected value at line 1 column 9"),
            (b"{\"text\": \"caf\xe9\"}", NOT_UTF_8),
            (b"payload=%7B%22text%22%3A%22caf%E9%22%7D", NOT_UTF_8),
            (b"\xff\xfe{\0}\0", NOT_UTF_8),
        ];
        for (body, fault) in cases {
            let error = parse(body).unwrap_err();
            assert!(error.starts_with(fault), "{error}");
        }
    }
}
