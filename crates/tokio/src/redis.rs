//! Connections of the crate `redis` over the simulated network. Feature `redis`.
//!
//! Only the socket is replaced: the handshake, the parser, the timeouts, the routing and the retries are the crate's own.
//! Write the code under test for any `ConnectionLike`, and call these functions from a host.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::ops::{Deref, DerefMut};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;

use redis::aio::{ConnectionLike, MultiplexedConnection, PubSub};
use redis::cluster::ClusterClient;
use redis::cluster_async::Connect;
use redis::io::AsyncDNSResolver;
use redis::{
    AsyncConnectionConfig, Client, Cmd, ConnectionAddr, ConnectionInfo, ErrorKind, IntoConnectionInfo,
    Pipeline, RedisError, RedisFuture, RedisResult, Value,
};
use tokio::task::JoinSet;

use rcsim::internal::Internals;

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
    let info = url.into_connection_info()?;
    let mut timeout = pin!(connection_timeout(config.clone()));
    let mut connect = pin!(async {
        MultiplexedConnection::new_with_config(info.redis_settings(), open(&info).await?, config).await
    });
    let (inner, driver) = poll_fn(|cx| match connect.as_mut().poll(cx) {
        Poll::Pending => timeout.as_mut().poll(cx).map(Err),
        ready => ready,
    })
    .await?;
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
        places.map(|place| format!("redis://{}", cluster.world().address_of(place))).collect()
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

/// Returns the crate's own error once the connection timeout has passed.
///
/// The configuration has no getter, and the crate applies the timeout only to sockets of its own. So it is given a name
/// whose lookup never ends.
async fn connection_timeout(config: AsyncConnectionConfig) -> RedisError {
    struct Silent;

    impl AsyncDNSResolver for Silent {
        fn resolve<'a, 'b: 'a>(
            &'a self,
            _: &'b str,
            _: u16,
        ) -> RedisFuture<'a, Box<dyn Iterator<Item = SocketAddr> + Send + 'a>> {
            Box::pin(std::future::pending())
        }
    }

    let config = config.set_dns_resolver(Silent);
    let client = Client::open("redis://timeout.invalid").expect("the URL is valid");
    client.get_multiplexed_async_connection_with_config(&config).await.expect_err("the name has no address")
}
