//! Connections of the crate `redis` over the simulated network. Feature `redis`.
//!
//! Only the socket is replaced: the handshake, the parser, the timeouts, the routing and the retries are the crate's own.
//! Write the code under test for any `ConnectionLike`, and call these functions from a host.

use std::io;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use std::time::Duration;

use redis::aio::{ConnectionLike, MultiplexedConnection, PubSub};
use redis::cluster::ClusterClient;
use redis::cluster_async::Connect;
use redis::{
    AsyncConnectionConfig, Cmd, ConnectionAddr, ConnectionInfo, ErrorKind, IntoConnectionInfo, Pipeline,
    RedisFuture, RedisResult, Value,
};
use tokio::task::JoinSet;

use crate::net::TcpStream;

/// The crate's cluster client on simulated connections.
pub type ClusterConnection = redis::cluster_async::ClusterConnection<Connection>;

/// Connects to the cluster with the crate's defaults, and all nodes as startup nodes.
///
/// # Errors
/// Those of `ClusterClient::get_async_connection`.
pub async fn cluster() -> RedisResult<ClusterConnection> {
    cluster_with(&ClusterClient::new(urls())?).await
}

/// Connects to the cluster with your own options, as in `ClusterClient::builder(urls())`.
///
/// # Errors
/// Those of `ClusterClient::get_async_connection`.
pub async fn cluster_with(client: &ClusterClient) -> RedisResult<ClusterConnection> {
    client.get_async_generic_connection().await
}

/// Connects to one node, such as `redis://n1` or `redis://n1?protocol=resp3`.
///
/// # Errors
/// Those of `Client::get_multiplexed_async_connection`. TLS and Unix sockets are not supported.
pub async fn node(url: impl IntoConnectionInfo) -> RedisResult<Connection> {
    node_with(url, AsyncConnectionConfig::new()).await
}

/// Like [`node`], with your own timeouts or a receiver for push messages.
///
/// # Errors
/// As [`node`].
pub async fn node_with(
    url: impl IntoConnectionInfo,
    config: AsyncConnectionConfig,
) -> RedisResult<Connection> {
    let (info, limit) = (url.into_connection_info()?, connection_timeout(&config)?);
    let connect = async {
        MultiplexedConnection::new_with_config(info.redis_settings(), open(&info).await?, config).await
    };
    let (inner, driver) = tokio::time::timeout(limit, connect).await.map_err(io::Error::from)??;
    let mut tasks = JoinSet::new();
    tasks.spawn(driver);
    Ok(Connection { inner, _driver: Arc::new(tasks) })
}

/// Opens a connection for subscriptions to one node.
///
/// # Errors
/// As [`node`].
pub async fn pubsub(url: impl IntoConnectionInfo) -> RedisResult<PubSub> {
    let info = url.into_connection_info()?;
    PubSub::new(info.redis_settings(), open(&info).await?).await
}

/// The URLs of all nodes.
///
/// # Panics
/// As [`with_cluster`](crate::with_cluster).
pub fn urls() -> Vec<String> {
    crate::with_cluster(|cluster| {
        let places = (0..cluster.node_names().len() as u32).map(rcsim::prelude::Place);
        places.map(|place| format!("redis://{}", cluster.address_of(place))).collect()
    })
}

/// A `MultiplexedConnection` to one node. It is closed when the last clone of this value is dropped, so keep one while
/// you use a clone of the inner connection.
#[derive(Clone, Debug)]
pub struct Connection {
    inner: MultiplexedConnection,
    /// Dropping it aborts the task that owns the stream, as the crate does for its own sockets.
    _driver: Arc<JoinSet<()>>,
}

impl Deref for Connection {
    type Target = MultiplexedConnection;

    fn deref(&self) -> &MultiplexedConnection {
        &self.inner
    }
}

impl DerefMut for Connection {
    fn deref_mut(&mut self) -> &mut MultiplexedConnection {
        &mut self.inner
    }
}

impl Connect for Connection {
    fn connect_with_config<'a, T: IntoConnectionInfo + Send + 'a>(
        info: T,
        config: AsyncConnectionConfig,
    ) -> RedisFuture<'a, Connection> {
        Box::pin(node_with(info, config))
    }
}

impl ConnectionLike for Connection {
    fn req_packed_command<'a>(&'a mut self, command: &'a Cmd) -> RedisFuture<'a, Value> {
        self.inner.req_packed_command(command)
    }

    fn req_packed_commands<'a>(
        &'a mut self,
        pipeline: &'a Pipeline,
        offset: usize,
        count: usize,
    ) -> RedisFuture<'a, Vec<Value>> {
        self.inner.req_packed_commands(pipeline, offset, count)
    }

    fn get_db(&self) -> i64 {
        self.inner.get_db()
    }
}

async fn open(info: &ConnectionInfo) -> RedisResult<TcpStream> {
    let ConnectionAddr::Tcp(node, port) = info.addr() else {
        return Err(
            (ErrorKind::InvalidClientConfig, "rcsim simulates only plain TCP; use a redis:// URL").into()
        );
    };
    Ok(TcpStream::connect(node, *port).await?)
}

/// The crate leaves this timeout to whoever opens the stream, but reveals it only through `Debug`.
fn connection_timeout(config: &AsyncConnectionConfig) -> RedisResult<Duration> {
    let text = format!("{config:?}");
    let limit = text.split_once(" connection_timeout: ").and_then(|(_, rest)| {
        let Some(rest) = rest.strip_prefix("Some(") else {
            return rest.starts_with("None").then_some(Duration::MAX);
        };
        let (value, _) = rest.split_once(')')?;
        let units = [("ns", 1e-9), ("µs", 1e-6), ("ms", 1e-3), ("s", 1.0)];
        let seconds = units
            .iter()
            .find_map(|(unit, scale)| Some(value.strip_suffix(unit)?.parse::<f64>().ok()? * scale))?;
        Some(Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX))
    });
    let unknown = "rcsim-tokio cannot read the connection timeout of this release of redis; use redis 1.8";
    limit.ok_or_else(|| (ErrorKind::InvalidClientConfig, unknown).into())
}
