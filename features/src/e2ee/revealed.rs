//! The text of encrypted messages that reporters chose to show to moderators. It is stored under the author, whose erasure deletes it.

use schema::error::RequestError;
use schema::record::{RevealedText, RevealedTexts};
use schema::rest::{MessageReport, ReportContext};
use schema::{UserId, limits};

use super::check_bytes;
use crate::Host;
use crate::platform::rows;

/// Per author, with 64 bytes of overhead per text.
const BYTES_MAX: usize = 900 << 10;

fn empty(report: &MessageReport) -> RevealedTexts {
    RevealedTexts { author: report.author, texts: Vec::new() }
}

pub fn check(text: &str) -> Result<(), RequestError> {
    check_bytes("revealed", text, limits::TEXT_BYTES_MAX)
}

/// An author's own version is not stored, so that the author cannot use up the quota or contradict a reporter.
pub async fn add(host: &Host, report: &MessageReport, reporter: UserId, text: &str) -> Result<(), RequestError> {
    if reporter == report.author {
        return Ok(());
    }
    let change = |row: &mut RevealedTexts| {
        row.texts.retain(|earlier| (earlier.report, earlier.reporter) != (report.id, reporter));
        row.texts.push(RevealedText { report: report.id, reporter, text: text.to_owned() });
        if row.texts.iter().map(|each| each.text.len() + 64).sum::<usize>() > BYTES_MAX {
            return Err(RequestError::new(
                schema::ErrorCode::QuotaExceeded,
                "the report was filed without the text: this author has too many open reports",
            ));
        }
        Ok(())
    };
    rows::modify(host, empty(report), change).await
}

pub async fn remove(host: &Host, report: &MessageReport) -> Result<(), RequestError> {
    rows::edit(host, empty(report), |row| row.texts.retain(|each| each.report != report.id)).await?;
    Ok(())
}

/// Reduces the context to the reported message, with each distinct text that reporters revealed.
pub async fn restrict(host: &Host, mut context: ReportContext) -> Result<ReportContext, RequestError> {
    let id = context.report.id;
    let seq = context.report.seq;
    context.messages.retain(|message| message.seq == seq);
    if context.messages.is_empty() {
        remove(host, &context.report).await?;
    }
    let mut texts: Vec<String> = Vec::new();
    for each in rows::load(host, empty(&context.report)).await?.texts {
        if each.report == id && !texts.contains(&each.text) {
            texts.push(each.text);
        }
    }
    if let Some(message) = context.messages.first_mut().filter(|_| !texts.is_empty()) {
        message.text = texts.join("\n\n");
        context.revealed = true;
    }
    Ok(context)
}
