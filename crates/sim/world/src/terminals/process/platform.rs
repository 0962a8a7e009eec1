//! The connections of a controller's process to the platform.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;

use rcsim_engine::{Nanos, Span};
use rcsim_process_api::{Input, Output, SocketId};
use rcsim_protocol::RespVersion;
use rcsim_protocol::resp::{CommandDecoder, CommandLimits};

use crate::terminals::controller::{PLATFORM_HOST, PLATFORM_IP, answer};
use crate::timeline::ClusterContext;

/// Without a delay, a loop that only asks the platform would stop the virtual time.
const REPLY_TIME: Span = Span::from_millis(1);
const FIRST_LOCAL_PORT: u16 = 61_000;
const SEND_BUFFER_BYTES: u64 = 1 << 20;

#[derive(Clone, Debug, Default)]
pub(super) struct PlatformSockets {
    connections: BTreeMap<SocketId, (CommandDecoder, RespVersion)>,
    /// The inputs for the program, each with its time.
    inputs: VecDeque<(Nanos, Input)>,
}

impl PlatformSockets {
    /// Handles an output of the controller on `local`, which has this timeline index. Returns it if it is for someone else.
    pub(super) fn take(
        &mut self,
        output: Output,
        entry: usize,
        local: std::net::IpAddr,
        cx: &mut ClusterContext<'_>,
    ) -> Option<Output> {
        let due = cx.schedule.now() + REPLY_TIME;
        let mut inputs = Vec::new();
        match output {
            Output::Resolve(request, name) if name == PLATFORM_HOST => {
                inputs.push(Input::Resolved(request, Some(PLATFORM_IP)));
            }
            Output::Connect(socket, address) if address.ip() == PLATFORM_IP => {
                self.connections.insert(socket, (CommandDecoder::default(), RespVersion::Resp2));
                inputs.push(Input::Connected { socket, local: SocketAddr::new(local, FIRST_LOCAL_PORT) });
            }
            Output::Send(socket, bytes) if self.connections.contains_key(&socket) => {
                inputs.push(Input::SendBufferRoom(socket, SEND_BUFFER_BYTES));
                inputs.extend(self.reply(socket, &bytes, entry, cx));
            }
            Output::Close(socket) | Output::Reset(socket) if self.connections.contains_key(&socket) => {
                self.connections.remove(&socket);
            }
            other => return Some(other),
        }
        self.inputs.extend(inputs.into_iter().map(|input| (due, input)));
        None
    }

    /// The replies to the commands that these bytes complete.
    fn reply(
        &mut self,
        socket: SocketId,
        bytes: &[u8],
        entry: usize,
        cx: &mut ClusterContext<'_>,
    ) -> Option<Input> {
        let (decoder, version) = self.connections.get_mut(&socket)?;
        decoder.feed(bytes);
        let mut replies = Vec::new();
        loop {
            match decoder.decode(&CommandLimits::default()) {
                Ok(Some(command)) => {
                    let reply = answer(&command, entry, cx);
                    *version = reply.selected_version().unwrap_or(*version);
                    reply.write_resp(*version, &mut replies);
                }
                Ok(None) => return (!replies.is_empty()).then_some(Input::Data(socket, replies)),
                Err(_) => return Some(Input::EndOfStream(socket)),
            }
        }
    }

    pub(super) fn take_due_input(&mut self, now: Nanos) -> Option<Input> {
        self.inputs.pop_front_if(|(due, _)| *due <= now).map(|(_, input)| input)
    }

    pub(super) fn next_due(&self) -> Option<Nanos> {
        self.inputs.front().map(|(due, _)| *due)
    }
}
