//! One spelling for a model, whether Docker or rcsim made it: a set of facts such as `a.ports: :7000:6379`.

use std::collections::BTreeSet;

use serde_json::Value;

/// The facts of a model. Relative paths begin at `folder`.
pub(super) fn facts(model: &Value, folder: &str) -> BTreeSet<String> {
    let mut facts = BTreeSet::from([format!("name: {}", text(&model["name"]))]);
    for (name, service) in model["services"].as_object().into_iter().flatten() {
        facts.insert(format!("service {name}"));
        for (key, value) in service.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null()) {
            facts.extend(of_key(key, value, folder).into_iter().map(|fact| format!("{name}.{key}: {fact}")));
        }
        for (network, _) in entries(&service["networks"]) {
            let subnets = elements(&model["networks"][&network]["ipam"]["config"]);
            facts.extend(subnets.iter().map(|config| format!("network {network}: {}", config["subnet"])));
        }
        for secret in elements(&service["secrets"]) {
            let name = text(secret.get("source").unwrap_or(secret));
            facts.insert(format!("secret {name}: {}", path(&text(&model["secrets"][&name]["file"]), folder)));
        }
        // Docker adds the services of `links` to `depends_on`.
        let linked = elements(&service["links"]).iter().map(|link| text(link).split(':').take(1).collect());
        let awaited = entries(&service["depends_on"]);
        let only_linked = linked.filter(|link: &String| awaited.iter().all(|(other, _)| other != link));
        facts.extend(only_linked.map(|link| format!("{name}.depends_on: {link} service_started")));
    }
    facts
}

fn of_key(key: &str, value: &Value, folder: &str) -> Vec<String> {
    let each = |fact: &dyn Fn(&Value) -> String| elements(value).iter().map(fact).collect();
    let or = |value: &Value, default: &str| if value.is_null() { default.to_owned() } else { text(value) };
    let named = entries(value).into_iter();
    match key {
        "image" | "hostname" | "restart" => {
            Some(text(value)).filter(|it| !it.is_empty()).into_iter().collect()
        }
        "command" | "entrypoint" => vec![value.to_string()],
        "environment" => {
            named.filter(|(_, it)| !it.is_null()).map(|(name, it)| format!("{name}={it}")).collect()
        }
        "links" | "tmpfs" | "profiles" => each(&text),
        "ports" => each(&port),
        "volumes" => each(&|volume| mount(volume, folder)),
        "secrets" => each(&|secret| {
            let source = text(secret.get("source").unwrap_or(secret));
            format!("{source} {}", or(&secret["target"], &format!("/run/secrets/{source}")))
        }),
        "depends_on" => {
            named.map(|(name, it)| format!("{name} {}", or(&it["condition"], "service_started"))).collect()
        }
        "networks" => named
            .filter(|(name, _)| name != "default")
            .map(|(name, it)| format!("{name} {} {:?}", it["ipv4_address"], elements(&it["aliases"])))
            .collect(),
        "extra_hosts" if value.is_object() => {
            named.map(|(name, it)| format!("{name}={}", text(&it))).collect()
        }
        "extra_hosts" => each(&|host| text(host).replacen(':', "=", 1)),
        "healthcheck" | "deploy" => named
            .filter(|(_, it)| !it.is_null() && !it.is_object())
            .map(|(name, it)| match (name.as_str(), it) {
                ("test", Value::String(line)) => format!("test {}", Value::from(vec!["CMD-SHELL", &line])),
                (_, it) => format!("{name} {}", text(&it)),
            })
            .collect(),
        "build" => {
            let context = if value.is_string() { text(value) } else { or(&value["context"], ".") };
            let arguments = entries(&value["args"]).into_iter().map(|(name, it)| match it {
                Value::Null => name,
                it => format!("{name}={}", text(&it)),
            });
            arguments.chain([path(&context, folder), or(&value["dockerfile"], "Dockerfile")]).collect()
        }
        _ => Vec::new(),
    }
}

fn port(port: &Value) -> String {
    let long = || ["host_ip", "published", "target"].map(|key| text(&port[key])).join(":");
    if port.is_object() { long() } else { text(port) }.trim_start_matches(':').to_owned()
}

fn mount(volume: &Value, folder: &str) -> String {
    let short = text(volume);
    let (source, target, is_bound) = match short.split(':').collect::<Vec<_>>()[..] {
        _ if volume.is_object() => {
            (text(&volume["source"]), text(&volume["target"]), volume["type"] == "bind")
        }
        [source, target, ..] => (source.to_owned(), target.to_owned(), source.starts_with(['.', '/'])),
        _ => (String::new(), short.clone(), false),
    };
    format!("{} at {}", if is_bound { path(&source, folder) } else { source }, path(&target, "/"))
}

fn path(path: &str, folder: &str) -> String {
    let whole = if path.starts_with('/') { path.to_owned() } else { format!("{folder}/{path}") };
    let mut names = Vec::new();
    for name in whole.split('/').filter(|name| !matches!(*name, "" | ".")) {
        if name == ".." { _ = names.pop() } else { names.push(name) }
    }
    format!("/{}", names.join("/"))
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// The elements of a list, or a single value.
fn elements(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(elements) => elements,
        single => std::slice::from_ref(single),
    }
}

/// The entries of a mapping; the elements of a list are keys without a value.
fn entries(value: &Value) -> Vec<(String, Value)> {
    match value {
        Value::Object(fields) => fields.clone().into_iter().collect(),
        _ => elements(value).iter().map(|name| (text(name), Value::Null)).collect(),
    }
}
