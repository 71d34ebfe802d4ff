//! Pure. Finds the JSON in the body of an incoming webhook. Scripts build it by pasting text together, so it may need repair.

use std::borrow::Cow;

use encoding_rs::{Encoding, WINDOWS_1252};
use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::rendered::Rendered;
use super::repair::repair;

/// Accepts JSON, or a form of either kind with the JSON in `payload`. The error is the JSON parser's, which quotes nothing.
pub fn parse(body: &[u8]) -> Result<Value, String> {
    if let Ok(Rendered(payload)) = serde_json::from_slice(body) {
        return Ok(payload);
    }
    let text = match Encoding::for_bom(body) {
        Some((encoding, length)) if encoding != encoding_rs::UTF_8 => encoding.decode_without_bom_handling(&body[length..]).0,
        mark => Cow::Owned(decode(&body[mark.map_or(0, |(_, length)| length)..])),
    };
    let document = multipart_field(&text).unwrap_or(&*text).trim();
    // Windows' command interpreter passes single quotes on.
    let document = document.strip_prefix('\'').and_then(|inner| inner.strip_suffix('\'')).unwrap_or(document);
    let field = form_field(document);
    let mut readings = vec![document.to_owned()];
    readings.extend(field.into_iter().flat_map(decode_field));
    let strict = readings.iter().find_map(|reading| serde_json::from_str::<Rendered>(reading).ok());
    let repaired = || readings.iter().find_map(|reading| serde_json::from_str::<Rendered>(&repair(reading)).ok());
    if let Some(Rendered(payload)) = strict.or_else(repaired).or_else(|| field.and_then(parse_unencoded)) {
        return Ok(payload);
    }
    Err(match field.filter(|_| !document.starts_with('{')) {
        Some(field) if is_unencoded(field) => explain(field),
        Some(_) => explain(&readings[1]),
        None => explain(document),
    })
}

/// Reads UTF-8, and any other bytes as Windows-1252. An emoji or punctuation mark that was cut short becomes U+FFFD.
fn decode(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        match chunk.invalid() {
            [0xf0, 0x9f, ..] | [0xe2, _] => text.push(char::REPLACEMENT_CHARACTER),
            other => text.push_str(&WINDOWS_1252.decode_without_bom_handling(other).0),
        }
    }
    text
}

/// RFC 7578. The first line is the boundary, so the `Content-Type` header is not needed.
fn multipart_field(body: &str) -> Option<&str> {
    let body = body.trim_start();
    let boundary = body.lines().next().filter(|line| line.starts_with("--"))?;
    let delimiter = format!("\n{boundary}");
    body.split(delimiter.as_str()).find_map(|part| {
        let (headers, content) = part.split_once("\r\n\r\n").or_else(|| part.split_once("\n\n"))?;
        let is_payload = |parameter: &str| matches!(parameter.trim(), "name=\"payload\"" | "name=payload");
        headers.split([';', '\n']).any(is_payload).then_some(content)
    })
}

/// Returns the rest of the form after `payload=`, because a value that is not encoded can contain `&`.
fn form_field(form: &str) -> Option<&str> {
    let mut rest = form;
    loop {
        let (name, value) = rest.split_at(rest.find(['=', '&'])?);
        if value.starts_with('=') && percent_decode_str(name).eq("payload".bytes()) {
            return Some(&value[1..]);
        }
        rest = value.split_once('&')?.1;
    }
}

/// Every encoder escapes double quotes and spaces. Some leave single quotes, but then escape the brace.
fn is_unencoded(value: &str) -> bool {
    value.contains('"') || value.trim_start().starts_with("{'") || value.trim_start().starts_with("{ ")
}

/// Some scripts encode only the text that they paste into the JSON, as in `{"text": "disk+full"}`.
fn is_encoded_phrase(string: &str) -> bool {
    let is_encoded = string.chars().all(|c| c.is_ascii_alphanumeric() || "%+-._~*!'()".contains(c));
    is_encoded && string.trim_matches('+').contains('+')
}

/// The readings of a form value, the likeliest first. There is at least one.
fn decode_field(field: &str) -> Vec<String> {
    let value = field.split('&').next().unwrap_or_default();
    let unescape = |value: &str| percent_decode_str(value).collect::<Vec<u8>>();
    let standard = decode(&unescape(&value.replace('+', " ")));
    let has_escapes = unescape(value).len() < value.len();
    let is_escaped = has_escapes && !value.contains(char::is_whitespace) && str::from_utf8(&unescape(value)).is_ok();
    if !is_unencoded(value) || is_escaped || value.split('"').any(is_encoded_phrase) {
        return vec![standard];
    }
    // Such a sender may still write `%26` for `&`, but `%be` in "90%before" is no escape.
    vec![String::from_utf8(unescape(value)).unwrap_or_else(|_| value.to_owned()), standard]
}

/// Takes the value as it is. Other fields may follow it.
fn parse_unencoded(field: &str) -> Option<Rendered> {
    let json = repair(field);
    let mut values = serde_json::Deserializer::from_str(&json).into_iter::<Rendered>();
    let payload = values.next()?.ok()?;
    let rest = json[values.byte_offset()..].trim_start();
    (rest.is_empty() || rest.starts_with('&')).then_some(payload)
}

/// Reports the fault that repair leaves. Its position is given only if repair moved nothing.
fn explain(json: &str) -> String {
    let repaired = repair(json);
    let error = serde_json::from_str::<Rendered>(&repaired).err().map(|error| error.to_string()).unwrap_or_default();
    if repaired == json { error } else { error.split(" at line ").next().unwrap_or_default().to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_texts(cases: &[(&str, &str)]) {
        for (body, text) in cases {
            assert_eq!(parse(body.as_bytes()).unwrap_or_else(|error| panic!("{body}: {error}"))["text"], *text, "{body}");
        }
    }

    #[test]
    fn well_formed_bodies_keep_their_meaning() {
        assert_texts(&[
            ("\u{feff}{\"text\": \"a+b %26 &payload={}\"}", "a+b %26 &payload={}"),
            ("a=1&b&pay%6Coad=%7B%22text%22%3A+%22C%2B%2B+%26+%C3%BC%22%7D&c=2", "C++ & ü"),
            (r#"payload={"text": "a %26 b, 100%25"}"#, "a & b, 100%"),
            (r#"payload={"text":"a+b%21"}"#, "a b!"),
            (r#"payload={"text":+"a+b"}"#, "a b"),
            (r#"payload={"text": "disk+full"}"#, "disk full"),
            (r#"payload={"username": "Disk check", "text": "C%2B%2B+is+down%21"}"#, "C++ is down!"),
        ]);
    }

    #[test]
    fn a_form_need_not_be_encoded() {
        assert_texts(&[
            (r#"payload={"text":"C++"}"#, "C++"),
            (r#"payload={"text": "C++ at 95%, 90%before"}"#, "C++ at 95%, 90%before"),
            (r#"a=1&payload={"text": "R&D: https://a.test/?q=a%20b&c=d+e"}&b=2"#, "R&D: https://a.test/?q=a%20b&c=d+e"),
            (r#"payload={"text": "5%22 wide"}"#, "5%22 wide"),
            ("payload={\"text\": \"a %26\nb\"}", "a &\nb"),
            ("payload={'text': 'C++ & Go'}", "C++ & Go"),
        ]);
    }

    #[test]
    fn pasted_text_and_other_quotes_are_repaired() {
        assert_texts(&[
            ("{\n\t\"text\": \"a\r\n\tb\u{1b}\"\n}", "a\r\n\tb\u{1b}"),
            ("payload=%7B%22text%22%3A+%22a%0Ab%22%7D", "a\nb"),
            (r#"{"text": "C:\Users\ann \"x\" \\ \u00e9 \u12"}"#, r#"C:\Users\ann "x" \ é \u12"#),
            (r#"{"text": "\ud83d\ude00 \ud83d \ude00\ud83d"}"#, "😀 \u{fffd} \u{fffd}\u{fffd}"),
            (r#"{'text': 'it\'s "True", isn't it', 'mrkdwn': False, 'a': [None, True]}"#, r#"it's "True", isn't it"#),
            (r#"'{"text": "a"}'"#, "a"),
        ]);
    }

    #[test]
    fn a_multipart_form_is_read() {
        let form = concat!(
            "--b\nContent-Disposition: form-data; name=\"file\"; filename=\"payload\"\n\n{}\n",
            "--b\ncontent-disposition: form-data; name=\"payload\"\nContent-Type: text/plain\n\n{\"text\": \"a+b %26\"}\n--b--\n",
        );
        assert_texts(&[(form, "a+b %26"), (form.replace('\n', "\r\n").as_str(), "a+b %26")]);
    }

    #[test]
    fn other_encodings_are_decoded() {
        let text = |body: &[u8]| parse(body).unwrap()["text"].clone();
        assert_eq!(text(b"{\"text\": \"\x93caf\xe9\x94 \x80 \xc3\xbc\"}"), "“café” € ü");
        assert_eq!(text(b"payload=%7B%22text%22%3A%22caf%E9%22%7D"), "café");
        assert_eq!(text(b"{\"text\": \"cut \xf0\x9f\x98\"}"), "cut \u{fffd}");
        assert_eq!(text(&"\u{feff}{\"text\": \"é\"}".encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>()), "é");
    }

    #[test]
    fn the_error_is_the_fault_that_cannot_be_repaired() {
        for (body, error) in [
            (r#"{"text": "say "hi""}"#, "expected `,` or `}` at line 1 column 16"),
            ("{\"text\": \"a\nb\"", "EOF while parsing an object"),
            ("payload=%7B%22text%22%3A%7D", "expected value at line 1 column 9"),
            (r#"payload={"text": "a & b"} c"#, "trailing characters at line 1 column 19"),
        ] {
            assert_eq!(parse(body.as_bytes()).unwrap_err(), error, "{body}");
        }
    }
}
