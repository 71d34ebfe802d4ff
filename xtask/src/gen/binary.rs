//! OpenAPI for the routes that are not plain JSON: uploads, downloads and the tus protocol.

use schema::routes::Route;
use serde_json::{Value, json};

fn bytes(media_type: &str) -> Value {
    json!({ media_type: { "schema": { "type": "string", "format": "binary" } } })
}

/// A response of any media type. Some generators skip `*/*`, so the specific type is listed too.
fn download(description: &str) -> Value {
    let mut content = bytes("application/octet-stream");
    content["*/*"] = content["application/octet-stream"].clone();
    json!({ "description": description, "content": content })
}

fn required_header(name: &str, schema: Value) -> Value {
    json!({ "name": name, "in": "header", "required": true, "schema": schema })
}

pub fn describe(route: &Route, operation: &mut Value) {
    if route.path.starts_with("/v1/uploads") && route.method != "options" {
        return describe_tus(route, operation);
    }
    if !route.raw {
        return;
    }
    if route.method != "get" && route.request.is_none() {
        operation["requestBody"] = json!({ "content": bytes("application/octet-stream") });
    }
    if route.response.is_none() {
        operation["responses"]["200"] = if route.method == "put" { json!({ "description": "Success." }) } else { download("Success.") };
    }
    if route.description.contains("`Range`") {
        operation["responses"]["206"] = download("The requested range.");
        operation["responses"]["304"] = json!({ "description": "Not modified." });
        operation["responses"]["416"] = json!({ "description": "The range is outside the content." });
    }
}

fn describe_tus(route: &Route, operation: &mut Value) {
    let size = json!({ "type": "integer", "minimum": 0 });
    let mut headers = vec![required_header("Tus-Resumable", json!({ "type": "string", "enum": ["1.0.0"] }))];
    operation["responses"]["412"] = json!({ "description": "Unsupported tus version." });
    match route.method {
        "post" => {
            headers.extend([required_header("Upload-Length", size), required_header("Upload-Metadata", json!({ "type": "string" }))]);
            operation["responses"]["201"] = json!({ "description": "Created. `Location` is the upload's URL." });
        }
        "patch" => {
            headers.push(required_header("Upload-Offset", size));
            operation["requestBody"] = json!({ "content": bytes("application/offset+octet-stream") });
            operation["responses"]["415"] = json!({ "description": "Wrong `Content-Type`." });
        }
        _ => {}
    }
    operation["parameters"] = headers.into();
}
