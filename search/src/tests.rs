//! What queries find and highlight.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use uuid::Uuid;

use crate::{Condition, Document, Expression, Position, index_terms};

/// A query, a message that it finds, and the highlighted parts.
pub(crate) const FOUND: &[(&str, &str, &str)] = &[
    ("数据库连接超时", "数据库的连接超时了", "数据库|连接超时"),
    ("数据库的连接", "连接不上数据库", "连接|数据库"),
    ("服务器重启", "服务器需要重启", "服务器|重启"),
    ("查日志", "查一下日志", "查|日志"),
    ("redis连接超时", "连接 Redis 超时", "连接|Redis|超时"),
    ("3月会議", "会議は3月です", "会議|3月"),
    ("サーバー再起動", "サーバーの再起動", "サーバー|再起動"),
    ("ｻｰﾊﾞｰの再起動", "サーバを再起動した", "サーバ|再起動"),
    ("サーバーを再起動", "サーバーの再起動", "サーバー|再起動"),
    ("ユーザー", "ユーザの登録", "ユーザ"),
    ("ユーザ", "ユーザーの登録", "ユーザ"),
    ("エラーログ", "エラーのログ", "エラー|ログ"),
    ("ส่งรายงาน", "รายงานจะส่งพรุ่งนี้", "รายงาน|ส่ง"),
    ("git push -f", "I ran `git push -f` by mistake", "git push -f"),
    ("git push -f", "git push **-f**", "git push **-f"),
    ("rm -rf", "Never (RM  -rf)!", "RM  -rf"),
    ("exit code -1", "failed with exit code -1.", "exit code -1"),
    ("-f", "add -f", "-f"),
    ("-f", "使用-f参数", "-f"),
    ("mail from:x", "rejected mail from:x today", "mail from:x"),
    (
        "moved to: ffffffff-ffff-ffff-ffff-ffffffffffff",
        "moved to: ffffffff-ffff-ffff-ffff-ffffffffffff",
        "moved to: ffffffff-ffff-ffff-ffff-ffffffffffff",
    ),
    ("To: ann", "**To:** Ann", "To:** Ann"),
    ("*", "2 * 3", "*"),
    ("2.14.3", "We released v2.14.3 today", "v2.14.3"),
    ("2.14.3", "v2.14.3rc1 is out", "v2.14.3rc1"),
    ("1.5", "it needs 1.5GB", "1.5GB"),
    ("v2.14.3", "2.14.3 is out", "2.14.3"),
    ("v2.14.3?", "2.14.3 is out", "2.14.3"),
    ("4711", "see INC4711", "INC4711"),
    ("inc 4711", "see INC4711", "INC4711"),
    ("INC-4711", "see INC4711", "INC4711"),
    ("inc4711", "see INC-4711", "INC-4711"),
    ("email", "send an e-mail", "e-mail"),
    ("email", "zwei E\u{2011}Mails", "E\u{2011}Mails"),
    ("e-mail", "two emails", "emails"),
    ("اجتماع", "الاجتماعات", "الاجتماعات"),
    ("الاجتماعات", "اجتماع", "اجتماع"),
    ("genehmigen", "Urlaub genehmigt", "genehmigt"),
    ("genehmigen", "Der genehmigte Antrag ist da", "genehmigte"),
    ("genehmigt", "bitte genehmigen", "genehmigen"),
    ("prüfen", "schon geprüft", "geprüft"),
    ("absagen", "Der Termin ist abgesagt", "abgesagt"),
    ("ändern", "Das wurde geändert", "geändert"),
    ("\u{643}تاب", "\u{6A9}تاب", "\u{6A9}تاب"),
    ("\u{64A}\u{643}", "\u{6CC}\u{6A9}", "\u{6CC}\u{6A9}"),
    ("\"\u{6CC}\u{6A9} روز\"", "\u{64A}\u{6A9} روز", "\u{64A}\u{6A9} روز"),
    ("\u{643}ت*", "\u{6A9}تاب", "\u{6A9}تاب"),
    ("\"عل\u{649}\"", "عل\u{6CC}", "عل\u{6CC}"),
    ("1403", "۱۴۰۳", "۱۴۰۳"),
    ("1403", "١٤٠٣", "١٤٠٣"),
    ("۱۴۰۳", "in 1403", "1403"),
    ("١٤٠٣", "in 1403", "1403"),
    ("١٤٠٣", "۱۴۰۳", "۱۴۰۳"),
    ("1403/09", "۱۴۰۳/۰۹", "۱۴۰۳/۰۹"),
];

const NOT_FOUND: &[(&str, &str)] = &[
    ("1403", "۱۴۰۴"),
    ("\"عل\u{649}\"", "عل\u{64A}"),
    ("\"サーバーを再起動\"", "サーバーの再起動"),
    ("数据库连接超时", "数据库的连接正常"),
    ("\"数据库连接\"", "数据库的连接"),
    ("数据库", "仓库的数据"),
    ("服务器", "服务很好的机器"),
    ("张伟", "伟大的主张"),
    ("東京", "京都の東"),
    ("3月会議", "3回目の会議は4月です"),
    ("ユーザー", "ユーロのブラウザー"),
    ("ส่งรายงาน", "รายงานเสร็จแล้ว"),
    ("release -beta", "release beta"),
    ("release -beta", "release-beta"),
    ("release -beta", "release - beta"),
    ("release -beta", "the release -betas"),
    ("-beta", "release-beta"),
    ("git push -f", "git push, and tail -f"),
    ("v1.2", "[1 2]"),
    ("2.14.3", "v12.14.3"),
    ("2.14.3", "v2.14.30"),
    ("2.14.3", "v2 has 14.3"),
    ("\"4711\"", "INC4711"),
    ("471", "INC4711"),
    ("4711", "3fa4711bc09d"),
    ("notable", "not able"),
    ("star", "quick start"),
];

fn document(text: &str) -> Document {
    Document { position: Position::default(), version: 0, author: Uuid::nil(), has: Vec::new(), tokens: index_terms(text, false) }
}

/// The first interpretation that the index proposes and the text satisfies. The message passes no filter.
fn finding<'a>(query: &'a Expression, text: &str) -> Option<&'a Expression> {
    let document = document(text);
    let mut interpretations = query.interpretations().filter(|query| !query.has_filters() && !query.clauses.is_empty());
    interpretations.find(|query| query.condition().holds(&document) && query.score(text, &document, &[]).is_some())
}

#[test]
fn queries_find_and_highlight_other_spellings() {
    let mut wrong = Vec::new();
    for (input, text, expected) in FOUND {
        for query in [Expression::parse(input, "", 0), Expression::parse_unfinished(input, "", 0)] {
            let snippet = finding(&query, text).map(|query| query.snippet(text)).unwrap_or_default();
            let marked: Vec<String> = snippet.into_iter().filter_map(|(part, is_marked)| is_marked.then_some(part)).collect();
            if marked.join("|") != *expected {
                wrong.push((input, text, marked));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn queries_do_not_find_other_words() {
    let found: Vec<_> = NOT_FOUND.iter().filter(|(input, text)| finding(&Expression::parse(input, "", 0), text).is_some()).collect();
    assert!(found.is_empty(), "{found:?}");
}

#[test]
fn any_run_of_whole_words_finds_its_message() {
    let words: Vec<&str> = concat!(
        "git push -f --force -1 - OR or AND \" \"two words\" “so” * ** depl* a*b from:x from: ann in:#dev -in:dev has:link is:thread to:me ",
        "on: today https://example.invalid/a?b=c&d c++ -> @ann -@ann :tada: 👍🏽 -👍 it’s e-mail v2.14.3 ½ é \u{301} \0 ... ( ) `code` ",
        "数据库 的 サーバー ส่งงาน 서울 الكتاب -\"no\" hi,<@ffffffff-ffff-ffff-ffff-ffffffffffff>"
    )
    .split(' ')
    .collect();
    let mut random = StdRng::seed_from_u64(1);
    for round in 0..3_000 {
        // Some runs exceed the limits on parts and tokens.
        let length: usize = if round % 100 == 0 { 200 } else { random.random_range(1..10) };
        let message: Vec<&str> = (0..length).map(|_| words[random.random_range(0..words.len())]).collect();
        let start = random.random_range(0..length);
        let end = random.random_range(start..length) + 1;
        let input = message[start..end].join(" ");
        let (open, close) = [("", ""), ("(", ")."), ("`", "`"), ("\"", "\","), ("**", "**")][random.random_range(0..5_usize)];
        let text = format!("{} {open}{input}{close}\n{}", message[..start].join(" "), message[end..].join(" "));
        if input.trim_matches([' ', '\0']).is_empty() {
            continue;
        }
        for query in [Expression::parse(&input, "", 0), Expression::parse_unfinished(&input, "", 0)] {
            let found = finding(&query, &text).unwrap_or_else(|| panic!("{input:?} does not find {text:?}"));
            assert!(found.snippet(&text).iter().any(|(_, is_marked)| *is_marked), "{input:?} marks nothing in {text:?}");
        }
    }
}

#[test]
fn filters_around_pasted_text_apply_and_those_with_an_id_always_do() {
    let rooms = |input: &str| -> Vec<usize> {
        let query = Expression::parse(input, "", 0);
        let matching = query.interpretations().filter(|query| query.matches("mail from:x -f"));
        matching.map(|query| query.rooms.len()).collect()
    };
    assert_eq!(rooms("in:#dev mail from:x -f in: ops"), [2]);
    assert_eq!(rooms(&format!("in:{} from:x -f", Uuid::max())), [1, 1]);
    for input in [format!("in:{} has:link", Uuid::max()), format!("has:link in:<#{}> a -b", Uuid::max())] {
        assert!(Expression::parse(&input, "", 0).interpretations().all(|query| query.rooms.len() == 1), "{input}");
    }
}

#[test]
fn a_filter_as_text_proposes_only_messages_with_its_key_and_colon() {
    for (input, text) in [("to:me", "send it to me: https://example.invalid"), ("in:general", "In general :tada:")] {
        let query = Expression::parse(input, "", 0);
        let condition = query.interpretations().next().unwrap().condition();
        assert!(condition.holds(&document(input)) && !condition.holds(&document(text)), "{input}");
    }
}

#[test]
fn a_mention_as_text_is_not_part_of_an_address() {
    let query = Expression::parse("@ann", "", 0);
    let verbatim = query.interpretations().next().unwrap();
    assert!(verbatim.matches("ask @ann") && !verbatim.matches("bob@ann.test"));
}

#[test]
fn plain_words_need_one_lookup() {
    for input in ["pool size", "\"pool size\" depl*", "a OR b", "数据库连接", ""] {
        assert_eq!(Expression::parse(input, "", 0).interpretations().count(), 1, "{input}");
    }
}

#[test]
fn the_exact_phrase_is_in_the_first_tier() {
    let tiers = Expression::parse("数据库连接", "", 0).tiers();
    let tier = |text: &str| tiers.iter().position(|tier| tier.holds(&document(text)));
    assert_eq!((tier("数据库连接超时"), tier("数据库的连接")), (Some(0), Some(1)));
}

#[test]
fn long_queries_stay_below_the_clause_limit_of_opensearch() {
    fn leaves(condition: &Condition) -> usize {
        let is_one_term = |part: &Condition| matches!(part, Condition::Terms(text) if !text.trim().contains(' '));
        match condition {
            Condition::All(parts) => parts.iter().map(leaves).sum(),
            Condition::Any(parts) => 1 + parts.iter().filter(|part| !is_one_term(part)).map(leaves).sum::<usize>(),
            Condition::Not(part) => leaves(part),
            _ => 1,
        }
    }
    for word in ["数据库连接超时", "数据库连接超时 ", "エラーログ", "1.2 ", "1.2库", "e-mail ", "\u{643}\u{64A}-1 ", "ー", "的"]
    {
        for count in [1, 9, 12, 21, 32, 64, 1_000] {
            let query = Expression::parse_unfinished(&word.repeat(count), "", 0);
            assert!(query.interpretations().all(|query| leaves(&query.condition()) < 1_024), "{word} × {count}");
        }
    }
}
