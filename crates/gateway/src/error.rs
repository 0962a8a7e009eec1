//! The errors of the gateway.

use std::io;
use std::net::IpAddr;

use thiserror::Error;

/// Why a gateway cannot be opened or cannot continue.
#[derive(Debug, Error)]
pub enum GatewayError {
    /// A port is taken, or this user may not open it.
    #[error("{node} cannot listen on port {port}: {why}; {}", port_remedy(*.port, .why))]
    Port {
        /// The node that needs the port.
        node: String,
        /// The port.
        port: u16,
        /// The error of the operating system.
        #[source]
        why: io::Error,
    },
    /// Nodes cannot announce this address.
    #[error("clients cannot be redirected to {ip}; name one address of this machine")]
    NotOneHost {
        /// The address.
        ip: IpAddr,
    },
    /// Too few ports between the first one and 65535 for all nodes and their cluster buses.
    #[error("too few ports from {first} on: each node needs a client port, and a bus port 10000 above it")]
    TooFewPorts {
        /// The first port.
        first: u16,
    },
    /// The scenario sets the address or port of this node, so clients would be redirected past the gateway.
    #[error(
        "the scenario gives {node} its own address or port, where real clients could not reach it; leave \
         out \"address\", \"port\", \"…-announce-…\", and other machines in \"nodes-conf\"; --announce sets another \
         address for all nodes"
    )]
    OwnAddress {
        /// The node.
        node: String,
    },
    /// The scenario uses the name that is reserved for real clients, for a client, a terminal or a timeline entry.
    #[error("the name \"{name}\" is reserved for the real clients; the scenario must use another one")]
    ReservedName {
        /// The reserved name.
        name: &'static str,
    },
    /// Real servers cannot take part, because virtual time does not pass as theirs.
    #[error("real servers run in real time, so opening the cluster bus requires --speed 1")]
    NotRealTime,
    /// Real servers cannot take part, because the scenario's `data` is only counted.
    #[error("real servers cannot replicate counted `data`; remove that key, or leave the cluster bus closed")]
    CountedData,
    /// The nodes cannot announce the ports that were asked for.
    #[error("{0}")]
    Announcement(String),
    /// The cluster did not start, for example because of a server binary.
    #[error("{0}")]
    Start(String),
    /// The operating system cannot poll the sockets.
    #[error("cannot poll the sockets: {0}")]
    Poll(#[source] io::Error),
}

fn port_remedy(port: u16, why: &io::Error) -> &'static str {
    match why.kind() {
        io::ErrorKind::AddrInUse if cfg!(target_os = "macos") && port == 7000 => {
            "on macOS, AirPlay Receiver usually has it: switch that off, or choose another first port (`--port 7100`)"
        }
        io::ErrorKind::AddrInUse => {
            "stop the program that has it, choose another first port, or take any free ports with port 0 (`--port 0`)"
        }
        _ if crate::descriptors::is_shortage(why) => "raise `ulimit -n`",
        _ => "choose another first port or address",
    }
}

/// Why an order has no result.
#[derive(Debug, Error)]
pub enum OrderError {
    /// The gateway does not understand the order, or it has failed.
    #[error("RCSIM {order}: {why}")]
    Refused {
        /// The order.
        order: String,
        /// The reply.
        why: String,
    },
    /// The gateway does not answer.
    #[error("the gateway does not answer: {0}")]
    Connection(#[from] io::Error),
}
