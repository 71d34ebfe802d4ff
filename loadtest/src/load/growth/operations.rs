//! Pure. Parses `loadtest/growth/operations.txt`, whose header describes the format.

use crate::samples::{Body, Request};

#[derive(Default)]
pub struct Operation {
    pub name: String,
    pub steps: Vec<Step>,
    /// Its work goes on in the background, and it can run only once.
    pub is_final: bool,
    /// Why it cannot run.
    pub skipped: Option<String>,
}

pub struct Step {
    /// A line of a script.
    pub line: String,
    pub is_measured: bool,
}

impl Operation {
    pub fn single(name: String, caller: &str, request: &Request) -> Self {
        let picture = if matches!(request.body, Body::Picture) { " picture" } else { "" };
        Self { name, steps: vec![Step { line: format!("{caller} {request}{picture}"), is_measured: true }], ..Self::default() }
    }
}

pub fn parse(text: &str) -> Vec<Operation> {
    let mut operations: Vec<Operation> = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some((names, note)) = line.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            let is_final = note == " final";
            let skipped = note.strip_prefix(" skipped: ").map(str::to_owned);
            let operation = |name: &str| Operation { name: name.to_owned(), steps: Vec::new(), is_final, skipped: skipped.clone() };
            operations.extend(names.split(", ").map(operation));
        } else if let Some(operation) = operations.last_mut() {
            let measured = line.strip_prefix("> ");
            operation.steps.push(Step { line: measured.unwrap_or(line).to_owned(), is_measured: measured.is_some() });
        }
    }
    operations
}

#[cfg(test)]
mod tests {
    use schema::ClientEvent;
    use schema::routes::ROUTES;

    use super::*;

    /// A route without an entry runs with its sample request.
    #[test]
    fn every_socket_request_has_an_entry_and_every_entry_names_a_request() {
        let listed = parse(&std::fs::read_to_string("growth/operations.txt").unwrap());
        // The decoder's error lists the requests that exist.
        let error = serde_json::from_str::<ClientEvent>(r#"{"?": {}}"#).unwrap_err().to_string();
        let requests: Vec<_> = error.split('`').skip(3).step_by(2).map(|request| format!("WS {request}")).collect();
        assert_eq!(requests[0], "WS hello");
        for request in &requests {
            assert!(listed.iter().any(|operation| operation.name == *request), "add [{request}] to loadtest/growth/operations.txt");
        }
        for Operation { name, steps, skipped, .. } in &listed {
            let request = name.split(':').next().unwrap();
            let exists = requests.iter().any(|known| known == request) || ROUTES.iter().any(|route| route.name == request);
            assert!(exists, "{name} is neither a route nor a socket request");
            assert_eq!(steps.iter().filter(|step| step.is_measured).count(), usize::from(skipped.is_none()), "measured lines of {name}");
        }
    }
}
