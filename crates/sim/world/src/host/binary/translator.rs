//! Converts the bytes that a binary writes to one connection into messages of the simulated network.
//!
//! Another binary gets the original bytes. Models, clients and programs get decoded messages. If a model cannot take
//! what a binary sends, the run ends with an error: skipping it would show a cluster that cannot exist. A reply that is
//! not valid RESP is different: it is a bug of the server, and is passed to the caller.

use std::fmt::Display;
use std::sync::Arc;

use rcsim_devices::{ConnId, End, Label, MessageClass};
use rcsim_node::replication::Feed;
use rcsim_observe::Event;
use rcsim_process_api::BinaryError;
use rcsim_protocol::Command;
use rcsim_protocol::bus::{MessageKind, codec};
use rcsim_protocol::resp::CommandDecoder;
use rcsim_scenario::Traffic;

use super::replies::{Replies, Unreadable};
use crate::host::{Host, HostContext, Socket};
use crate::io::{Decoded, Decoder, SocketUse, ephemeral_port, take_packet};
use crate::payload::{Payload, message_class};
use crate::servers::Act;

/// Longer writes are split, so that a receiver on a slow link sees progress.
const MAX_MESSAGE_BYTES: usize = 64 * 1024;
/// The first bytes of the commands with which a replica asks for the replication stream.
const SYNC_COMMANDS: [&[u8]; 3] =
    [b"*3\r\n$5\r\nPSYNC\r\n", b"*4\r\n$5\r\nPSYNC\r\n", b"*1\r\n$4\r\nSYNC\r\n"];

/// The conversion for one connection, which depends on the software at the other end.
#[derive(Clone, Debug)]
pub(super) enum Translator {
    /// A cluster bus link. Each packet is one message, so that faults can select packets by their type.
    Bus {
        /// The beginning of an incomplete packet.
        unsent: Vec<u8>,
        is_to_binary: bool,
    },
    /// Any other connection to a binary, with the kind of traffic that this end sends.
    Bytes(Traffic),
    /// A connection on which a client, a program or a model sends commands and expects replies.
    Replies(Box<Replies>),
    /// Any other connection to a model.
    Messages(Box<Decoder>),
}

impl Translator {
    /// Chooses the conversion for the binary's end of a connection that has just been established.
    pub(super) fn for_connection(
        conn: ConnId,
        end: End,
        cx: &HostContext<'_>,
    ) -> Result<Translator, BinaryError> {
        let io = &*cx.io;
        let peer = io.node_at_end(conn, end.other());
        let model = peer.and_then(|place| cx.other_host(place)).and_then(Host::model_process);
        let is_to_binary = peer.is_some() && model.is_none();
        let bus_port = io.node_at_end(conn, End::Acceptor).map(|place| io.addresses.ports(place).bus);
        if bus_port == io.network.port_of(conn) {
            return Ok(Translator::Bus { unsent: Vec::new(), is_to_binary });
        }
        Ok(match end {
            End::Opener if is_to_binary => Translator::Bytes(Traffic::Command),
            End::Acceptor if is_to_binary => Translator::Bytes(Traffic::Reply),
            End::Opener => Translator::Messages(Box::new(Decoder::Commands(CommandDecoder::default()))),
            End::Acceptor => {
                let socket = Socket { conn, end: End::Opener, label: Label::default() };
                match model.and_then(|model| model.socket_use(socket)) {
                    Some(SocketUse::Slots(_)) => return Err(refuse_slot_migration(conn, end, cx)),
                    purpose => match Decoder::for_connection_opened_as(purpose) {
                        Decoder::Replies(_) => Translator::Replies(Box::default()),
                        decoder => Translator::Messages(Box::new(decoder)),
                    },
                }
            }
        })
    }

    /// Makes the close that follows a reset. It travels in the stream, because it must not overtake the bytes before it.
    /// Only binaries and applications tell a reset from the end of the stream.
    pub(super) fn announce_reset(&self, conn: ConnId, end: End, cx: &mut HostContext<'_>) {
        if matches!(self, Translator::Bus { is_to_binary: true, .. } | Translator::Bytes(_)) {
            cx.send(conn, end, Payload::Bytes(Box::default(), MessageClass::NONE));
        }
        cx.io.inflows.note_reset((conn, end.other()));
    }

    /// Looks at the bytes from another binary: after PSYNC, this end sends replication traffic.
    pub(super) fn note_received_bytes(&mut self, bytes: &[u8]) {
        if let Translator::Bytes(traffic @ Traffic::Reply) = self
            && SYNC_COMMANDS.iter().any(|command| bytes.starts_with(command))
        {
            *traffic = Traffic::Replication;
        }
    }

    /// Looks at a message from a model, a client or a program.
    pub(super) fn note_received_message(&mut self, payload: &Payload) {
        let Translator::Replies(replies) = self else { return };
        let commands: &[Command] = match payload {
            Payload::Command(command) => std::slice::from_ref(command),
            Payload::Pipeline(commands) => commands,
            _ => &[],
        };
        commands.iter().for_each(|command| replies.note_command(command));
    }

    /// Sends all messages that these bytes complete. Returns the event of an invalid reply; the connection must then be
    /// closed.
    pub(super) fn send(
        &mut self,
        bytes: Vec<u8>,
        conn: ConnId,
        end: End,
        cx: &mut HostContext<'_>,
    ) -> Result<Option<Event>, BinaryError> {
        let peer = cx.io.binaries.transcript_mut().is_some().then(|| name_of_peer(conn, end, cx).to_owned());
        if let (Some(peer), Translator::Bytes(_) | Translator::Messages(_)) = (&peer, &*self) {
            cx.transcribe(|_| Act::Send(peer.clone(), ephemeral_port(conn), bytes.clone()));
        }
        match self {
            Translator::Bus { unsent, is_to_binary } => {
                if unsent.is_empty() {
                    *unsent = bytes;
                } else {
                    unsent.extend(bytes);
                }
                while let Some(packet) = take_packet(unsent).map_err(|why| unreadable(why, conn, end, cx))? {
                    if let Some(peer) = peer.clone() {
                        let place = cx.place();
                        cx.transcribe(|it| it.describe_packet(place, peer, kind_of_packet(&packet), &packet));
                    }
                    send_packet(packet, *is_to_binary, conn, end, cx)?;
                }
            }
            Translator::Bytes(traffic) => send_bytes(bytes, *traffic, conn, end, cx),
            Translator::Replies(replies) => {
                replies.feed(&bytes);
                let result = send_replies(replies, conn, cx);
                cx.io.flush_replies(cx.schedule);
                return match result {
                    Ok(()) => Ok(None),
                    Err(Unreadable::Invalid) => {
                        Ok(Some(replies.invalid_reply_event(name_of_peer(conn, end, cx))))
                    }
                    Err(Unreadable::Unsupported(why)) => Err(unreadable(why, conn, end, cx)),
                };
            }
            Translator::Messages(decoder) => {
                decoder.append_bytes(&bytes);
                let result = send_decoded_messages(decoder, conn, end, cx);
                cx.io.flush_replies(cx.schedule);
                result?;
            }
        }
        Ok(None)
    }
}

fn send_replies(replies: &mut Replies, conn: ConnId, cx: &mut HostContext<'_>) -> Result<(), Unreadable> {
    while let Some(reply) = replies.decode()? {
        cx.transcribe(|_| Act::Reply(reply.clone()));
        cx.io.send_reply(conn, reply, cx.schedule);
    }
    Ok(())
}

fn send_packet(
    packet: Vec<u8>,
    is_to_binary: bool,
    conn: ConnId,
    end: End,
    cx: &mut HostContext<'_>,
) -> Result<(), BinaryError> {
    cx.io.journal.bus_message_count += 1;
    if is_to_binary {
        // A decoded message is counted when it is sent, like those of the model.
        cx.io.journal.bus_byte_count += packet.len() as u64;
    }
    if !is_to_binary {
        let message =
            codec::decode(&packet, &mut cx.io.registry).map_err(|why| unreadable(why, conn, end, cx))?;
        cx.send(conn, end, Payload::Bus(Arc::new(message)));
    } else if let Some(kind) = kind_of_packet(&packet) {
        let payload = Payload::Bytes(packet.into(), message_class(Traffic::Bus(kind)));
        cx.io.send_bus_packet(conn, end, kind, payload, cx.schedule);
    } else {
        cx.send(conn, end, Payload::Bytes(packet.into(), MessageClass::NONE));
    }
    Ok(())
}

/// The type of a cluster bus packet (WR-2); `None` for a type of a release that rcsim does not know.
fn kind_of_packet(packet: &[u8]) -> Option<MessageKind> {
    let number = u16::from_be_bytes(*packet.get(12..)?.first_chunk()?);
    // The top bit marks a packet with a short header (DV-25).
    MessageKind::from_number(number & 0x7fff)
}

fn send_bytes(bytes: Vec<u8>, traffic: Traffic, conn: ConnId, end: End, cx: &mut HostContext<'_>) {
    let is_sync_reply = bytes.starts_with(b"+FULLRESYNC") || bytes.starts_with(b"+CONTINUE");
    let class = message_class(if is_sync_reply { Traffic::Reply } else { traffic });
    if bytes.len() <= MAX_MESSAGE_BYTES {
        return cx.send(conn, end, Payload::Bytes(bytes.into(), class));
    }
    for piece in bytes.chunks(MAX_MESSAGE_BYTES) {
        cx.send(conn, end, Payload::Bytes(piece.into(), class));
    }
}

fn send_decoded_messages(
    decoder: &mut Decoder,
    conn: ConnId,
    end: End,
    cx: &mut HostContext<'_>,
) -> Result<(), BinaryError> {
    while let Some(decoded) =
        decoder.decode_next(&mut cx.io.registry).map_err(|why| unreadable(why, conn, end, cx))?
    {
        match decoded {
            Decoded::Message(Payload::Reply(reply)) => cx.io.send_reply(conn, reply, cx.schedule),
            Decoded::Message(payload) => {
                check_that_model_understands(&payload, conn, end, cx)?;
                cx.send(conn, end, payload);
            }
            Decoded::Snapshot { file, streamed } => {
                let replica = cx.io.node_at_end(conn, end.other()).and_then(|place| cx.other_host(place));
                // The replica may have died while the snapshot was being sent.
                let Some(model) = replica.and_then(Host::model_process) else { continue };
                let piece = model
                    .parse_snapshot(&file, streamed)
                    .map_err(|why| unreadable(format_args!("in the snapshot, {why}"), conn, end, cx))?;
                cx.send(conn, end, Payload::Feed(Feed::Bulk(piece.into())));
            }
        }
    }
    Ok(())
}

fn check_that_model_understands(
    payload: &Payload,
    conn: ConnId,
    end: End,
    cx: &HostContext<'_>,
) -> Result<(), BinaryError> {
    match payload {
        Payload::Command(command) if command.is(0, "cluster") && command.is(1, "syncslots") => {
            Err(refuse_slot_migration(conn, end, cx))
        }
        Payload::Feed(Feed::Stream(chunk)) => {
            let Some(unknown) = chunk.commands.iter().find(|it| !rcsim_node::is_known_in_stream(it)) else {
                return Ok(());
            };
            let name = unknown.name().to_ascii_uppercase();
            let why = format!("the replication stream has the unknown command {}", name.escape_ascii());
            Err(unreadable(why, conn, end, cx))
        }
        _ => Ok(()),
    }
}

#[cold]
fn unreadable(why: impl Display, conn: ConnId, end: End, cx: &HostContext<'_>) -> BinaryError {
    let peer = name_of_peer(conn, end, cx);
    let host = cx.io.node_at_end(conn, end.other()).and_then(|place| cx.other_host(place));
    BinaryError::Unsupported(match host.filter(|host| host.model_process().is_some()) {
        Some(host) => format!(
            "{peer} runs the model of {}, which cannot read what the binary sent ({why}); give {peer} the \
             binary's version, or run a binary there too",
            host.machine.behaviour.version
        ),
        None => format!("rcsim cannot read what the binary sent to {peer} ({why}); please report this"),
    })
}

#[cold]
fn refuse_slot_migration(conn: ConnId, end: End, cx: &HostContext<'_>) -> BinaryError {
    let peer = name_of_peer(conn, end, cx);
    BinaryError::Unsupported(format!(
        "an atomic slot migration between a binary and the model on {peer} is not simulated; run a binary on \
         {peer} too"
    ))
}

fn name_of_peer<'a>(conn: ConnId, end: End, cx: &'a HostContext<'_>) -> &'a str {
    cx.io.network.host_of(conn, end.other()).map_or("its peer", |host| cx.io.directory.name(host))
}
