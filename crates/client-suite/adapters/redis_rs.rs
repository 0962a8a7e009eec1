//! Adapter for the asynchronous cluster connection of redis-rs. Save it as `src/main.rs`, next to this `Cargo.toml`:
//!
//! ```toml
//! [package]
//! name = "redis-rs-adapter"
//! edition = "2021"
//!
//! [dependencies]
//! futures-util = "0.3"
//! redis = { version = "1", features = ["cluster-async", "tokio-comp"] }
//! serde_json = "1"
//! tokio = { version = "1", features = ["io-std", "io-util", "macros", "rt", "sync"] }
//!
//! [features]
//! default = ["pub-sub"] # switch it off for the releases 0.25 to 0.27
//! pub-sub = []
//! ```
//!
//! Run: `cargo build && rcsim test-client -- target/debug/redis-rs-adapter`

use std::{collections::BTreeMap, error::Error, sync::Mutex, time::Duration};

use redis::{cluster::ClusterClientBuilder, cluster_async::ClusterConnection};
use serde_json::{json, Value};
use tokio::io::{AsyncBufReadExt, BufReader};

type Reply = Option<String>;
type Outcome<T> = Result<T, Box<dyn Error + Send + Sync>>;

static CONNECTION: Mutex<Option<ClusterConnection>> = Mutex::new(None);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Outcome<()> {
    let mut workloads =
        vec!["commands", "replica-reads", "pipelines", "transactions", "scripts", "blocking-reads"];
    workloads.extend(["pub-sub", "sharded-pub-sub"].iter().filter(|_| cfg!(feature = "pub-sub")));
    let locked = include_str!("../Cargo.lock").split("name = \"redis\"").nth(1);
    let version = locked.and_then(|entry| entry.split('"').nth(1));
    let options = cfg!(feature = "pub-sub").then_some("RESP3, which pub/sub needs");
    // It resends: see `retries` and `overall_response_timeout` in the documentation of ClusterClientBuilder.
    println!(
        "{}",
        json!({"client": "redis-rs", "version": version, "workloads": workloads, "options": options, "resends": true})
    );
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let request: Value = serde_json::from_str(&line)?;
        tokio::spawn(async move {
            match perform(&request).await {
                Ok(result) => println!("{}", json!({"id": request["id"], "result": result})),
                Err(error) => println!("{}", json!({"id": request["id"], "error": error.to_string()})),
            }
        });
    }
    Ok(())
}

async fn perform(request: &Value) -> Outcome<Value> {
    let (op, key) = (text(&request["op"]), text(&request["key"]));
    if op == "connect" || op == "close" {
        // A connection closes when its last clone is dropped.
        let connection = if op == "connect" { Some(connect(request).await?) } else { None };
        *CONNECTION.lock().unwrap() = connection;
        return Ok(Value::Null);
    }
    let mut connection = CONNECTION.lock().unwrap().clone().ok_or("not connected")?;
    Ok(match op.as_str() {
        "command" => {
            command(&request["args"]).query_async(&mut connection).await.map(|reply: Reply| json!(reply))?
        }
        "pipeline" => pipelines(connection, list(&request["commands"])).await?,
        "transaction" => {
            json!(execute(connection, redis::pipe().atomic().clone(), list(&request["commands"])).await?)
        }
        "script" => {
            let script = redis::Script::new(&text(&request["script"]));
            let reply: Reply =
                script.key(key).arg(text(&request["arg"])).invoke_async(&mut connection).await?;
            json!(reply)
        }
        "blpop" => {
            let blpop = command(&json!(["BLPOP", key, request["seconds"]]));
            blpop.query_async(&mut connection).await.map(|reply: Option<(String, String)>| json!(reply))?
        }
        #[cfg(feature = "pub-sub")]
        "subscribe" => json!(connection.subscribe(text(&request["channel"])).await?),
        #[cfg(feature = "pub-sub")]
        "ssubscribe" => json!(connection.ssubscribe(text(&request["channel"])).await?),
        _ => return Err(format!("unknown op {op}").into()),
    })
}

#[allow(deprecated)] // older releases have only `read_from_replicas`
async fn connect(request: &Value) -> Outcome<ClusterConnection> {
    let seeds =
        list(&request["seeds"]).map(|seed| format!("redis://{}:{}", text(&seed["host"]), seed["port"]));
    let timeout = Duration::from_millis(request["timeout_ms"].as_u64().ok_or("no timeout")?);
    let builder = ClusterClientBuilder::new(seeds).connection_timeout(timeout).response_timeout(timeout);
    let builder = if request["replicas"] == true { builder.read_from_replicas() } else { builder };
    #[cfg(feature = "pub-sub")]
    let builder = builder.use_protocol(redis::ProtocolVersion::RESP3).push_sender(|push: redis::PushInfo| {
        if let Some(message) = redis::Msg::from_push_info(push) {
            println!("{}", json!({"channel": message.get_channel_name(), "message": message.get_payload::<String>().ok()}));
        }
        Ok::<(), ()>(())
    });
    Ok(builder.build()?.get_async_connection().await?)
}

/// A pipeline of redis-rs stays within one slot, so each key gets its own.
async fn pipelines(connection: ClusterConnection, commands: std::slice::Iter<'_, Value>) -> Outcome<Value> {
    let mut by_key = BTreeMap::<String, Vec<&Value>>::new();
    commands.clone().for_each(|args| by_key.entry(text(&args[1])).or_default().push(args));
    let running =
        by_key.values().map(|group| execute(connection.clone(), redis::pipe(), group.iter().copied()));
    let mut outcomes: BTreeMap<_, _> =
        by_key.keys().zip(futures_util::future::join_all(running).await).collect();
    let replies =
        commands.map(|args| match outcomes.get_mut(&text(&args[1])).expect("each key has a pipeline") {
            Ok(replies) => json!(replies.remove(0)),
            Err(error) => json!({"error": error.to_string()}),
        });
    Ok(replies.collect())
}

async fn execute(
    mut connection: ClusterConnection,
    mut pipeline: redis::Pipeline,
    commands: impl Iterator<Item = &Value>,
) -> Outcome<Vec<Reply>> {
    commands.for_each(|args| _ = pipeline.add_command(command(args)));
    Ok(pipeline.query_async(&mut connection).await?)
}

fn command(args: &Value) -> redis::Cmd {
    redis::Cmd::new().arg(list(args).map(text).collect::<Vec<_>>()).clone()
}

fn list(value: &Value) -> std::slice::Iter<'_, Value> {
    value.as_array().map_or(&[][..], Vec::as_slice).iter()
}

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
