//! Pure. Rewrites `promtool` values that have one sample a minute for a shorter scrape interval. Each whole minute keeps its value.

use anyhow::{Context, Result};

pub fn resample(values: &str, per_minute: u32) -> Result<String> {
    let tokens =
        values.split_whitespace().map(|token| resample_token(token, per_minute).with_context(|| format!("invalid values `{token}`")));
    Ok(tokens.collect::<Result<Vec<_>>>()?.join(" "))
}

fn resample_token(token: &str, per_minute: u32) -> Option<String> {
    let (value, repeats) = token.split_once('x').map_or(Some((token, None)), |(value, count)| Some((value, Some(count.parse().ok()?))))?;
    // `_xN` is N samples, but `AxN` is N + 1.
    let last = (repeats.unwrap_or(0) + 1) * per_minute - 1;
    let step_at = value.rfind(['+', '-']).filter(|at| *at > 0);
    Some(match (value, step_at) {
        ("_", _) => format!("_x{}", repeats.unwrap_or(1) * per_minute),
        ("stale", _) => format!("stale{}", " _".repeat(last as usize)),
        (_, None) => format!("{value}+0x{last}"),
        (_, Some(at)) => format!("{}{:+}x{last}", &value[..at], value[at..].parse::<f64>().ok()? / f64::from(per_minute)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_token_keeps_its_duration() {
        let resampled = resample("0+90x2 -5x1 7 _ _x2 stale 40-2x1", 4).unwrap();
        assert_eq!(resampled, "0+22.5x11 -5+0x7 7+0x3 _x4 _x8 stale _ _ _ 40-0.5x7");
        assert_eq!(resample("1xmany", 4).unwrap_err().to_string(), "invalid values `1xmany`");
    }
}
