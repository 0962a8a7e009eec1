//! Sends and receives bytes and descriptors on Unix sockets.

use std::collections::VecDeque;
use std::mem::{offset_of, take};

use libc::*;
use rcsim_preload::channel::LARGEST_TRANSFER;

use super::{Kind, Name, UnixSocket};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::{Blocker, Call, CallResult, Stop, fail, field, word};
use crate::linux::kernel::descriptors::Handle;

/// A packet takes about this many bytes of a buffer, besides its own.
const PACKET_OVERHEAD: usize = 768;
/// `SCM_MAX_FD`.
const MOST_DESCRIPTORS: usize = 253;
const CONTROL_HEADER: usize = size_of::<cmsghdr>();

#[derive(Clone, Default)]
pub(super) struct Inbox {
    packets: VecDeque<Packet>,
    bytes: usize,
    /// The bytes for which a read with MSG_WAITALL waits. They fit, even if the sender's buffer is smaller.
    awaited: usize,
}

#[derive(Clone)]
struct Packet {
    bytes: VecDeque<u8>,
    sender: Name,
    /// The packet has a reference to each.
    files: Vec<Handle>,
}

/// The arguments of a call that sends.
#[derive(Default)]
pub(super) struct Outgoing<'a> {
    bytes: &'a [u8],
    address: &'a [u8],
    control: &'a [u8],
    flags: i32,
}

/// The arguments of a call that receives. An address is 0 for a result that the caller does not want.
#[derive(Default)]
pub(super) struct Incoming {
    /// The address and the length of each.
    buffers: Vec<(u64, usize)>,
    sender: ResultBuffer,
    control: ResultBuffer,
    flags: i32,
    flags_address: u64,
}

#[derive(Clone, Copy, Default)]
struct ResultBuffer {
    address: u64,
    capacity: usize,
    length_address: u64,
}

impl Inbox {
    pub(super) fn is_empty(&self) -> bool {
        self.packets.is_empty()
    }

    pub(super) fn files(&self) -> impl Iterator<Item = Handle> {
        self.packets.iter().flat_map(|packet| packet.files.iter().copied())
    }

    pub(super) fn room_for(&self, sender: &UnixSocket) -> usize {
        sender
            .buffer(SO_SNDBUF)
            .saturating_sub(self.bytes + self.packets.len() * PACKET_OVERHEAD)
            .max(self.awaited.saturating_sub(self.bytes))
    }

    /// Copies or takes up to `room` bytes. A read ends after a datagram, and after a packet with descriptors.
    fn read(&mut self, kind: Kind, room: usize, peeks: bool) -> (Vec<u8>, Vec<Handle>) {
        let mut bytes = Vec::new();
        let mut files = Vec::new();
        let mut finished = 0;
        for packet in &mut self.packets {
            let length =
                packet.bytes.len().min(if kind == Kind::Stream { room - bytes.len() } else { usize::MAX });
            bytes.extend_from_slice(&packet.bytes.make_contiguous()[..length]);
            files.clone_from(&packet.files);
            if !peeks {
                packet.bytes.drain(..length);
                packet.files.clear();
                self.bytes -= length;
                finished += usize::from(packet.bytes.is_empty());
            }
            if kind != Kind::Stream || bytes.len() == room || !files.is_empty() {
                break;
            }
        }
        self.packets.drain(..finished);
        (bytes, files)
    }
}

impl UnixSocket {
    /// FIONREAD.
    pub(in crate::linux::kernel) fn unread_bytes(&self) -> usize {
        let datagram = if self.kind == Kind::Datagram { self.inbox.packets.front() } else { None };
        datagram.map_or(self.inbox.bytes, |packet| packet.bytes.len())
    }
}

impl<'a> Outgoing<'a> {
    pub(super) fn of_sendto(call: &Call<'a>) -> Self {
        Self { bytes: call.inputs[0], address: call.inputs[1], control: &[], flags: call.int(3) }
    }

    pub(super) fn of_message(call: &Call<'a>) -> Self {
        let (address, rest) = call.inputs[0].split_at_checked(call.arguments[4] as usize).unwrap_or_default();
        let (control, bytes) = rest.split_at_checked(call.arguments[5] as usize).unwrap_or_default();
        Self { bytes, address, control, flags: call.int(3) }
    }
}

impl Incoming {
    pub(super) fn of_recvfrom(call: &Call<'_>) -> Self {
        let [_, buffer, length, _, address, length_address] = call.arguments;
        let capacity = u32::from_ne_bytes(field(call.inputs[0], 0)) as usize;
        let sender = ResultBuffer { address, capacity, length_address };
        Self { buffers: vec![(buffer, length as usize)], sender, flags: call.int(3), ..Self::default() }
    }

    pub(super) fn of_message(call: &Call<'_>) -> Self {
        let [vectors, header] = call.inputs;
        let address_of =
            |offset: usize| if header.is_empty() { 0 } else { call.arguments[4].wrapping_add(offset as u64) };
        // The length follows the pointer.
        let buffer = |offset: usize| ResultBuffer {
            address: u64::from_ne_bytes(field(header, offset)),
            capacity: u32::from_ne_bytes(field(header, offset + 8)) as usize,
            length_address: address_of(offset + 8),
        };
        Self {
            buffers: vectors
                .chunks(size_of::<iovec>())
                .map(|it| (word(it, 0), word(it, 1) as usize))
                .collect(),
            sender: buffer(offset_of!(msghdr, msg_name)),
            control: buffer(offset_of!(msghdr, msg_control)),
            flags: call.int(3),
            flags_address: address_of(offset_of!(msghdr, msg_flags)),
        }
    }

    fn room(&self) -> usize {
        self.buffers.iter().map(|buffer| buffer.1).fold(0, usize::saturating_add).min(LARGEST_TRANSFER)
    }
}

impl Kernel {
    pub(in crate::linux::kernel) fn write_unix(
        &mut self,
        handle: Handle,
        bytes: &[u8],
        flags: i32,
    ) -> CallResult {
        self.send_unix(handle, &Outgoing { bytes, flags, ..Outgoing::default() })
    }

    pub(in crate::linux::kernel) fn read_unix(
        &mut self,
        handle: Handle,
        address: u64,
        length: usize,
    ) -> CallResult {
        if length == 0 {
            return Ok(0);
        }
        self.receive_unix(handle, &Incoming { buffers: vec![(address, length)], ..Incoming::default() })
    }

    /// A blocking call returns when all bytes are taken.
    pub(super) fn send_unix(&mut self, handle: Handle, message: &Outgoing<'_>) -> CallResult {
        let earlier = self.threads.current().written;
        let control = if earlier == 0 { message.control } else { &[] };
        let (sent, failure) = match self
            .queue_packet(handle, &Outgoing { bytes: &message.bytes[earlier..], control, ..*message })
        {
            Ok(length) if earlier + length == message.bytes.len() => return Ok(message.bytes.len() as i64),
            Ok(length) => (earlier + length, self.wait_for_unix(handle, message.flags, SO_SNDTIMEO)),
            Err(Stop::Errno(EAGAIN)) => (earlier, self.wait_for_unix(handle, message.flags, SO_SNDTIMEO)),
            Err(stop) => (earlier, Err(stop)),
        };
        match failure {
            Err(Stop::Errno(_)) if sent > 0 => return Ok(sent as i64),
            Err(Stop::Errno(EPIPE))
                if message.flags & MSG_NOSIGNAL == 0 && self.unix(handle).kind == Kind::Stream =>
            {
                self.kill_thread(self.threads.current().id, SIGPIPE)?;
            }
            Err(Stop::Blocked(..)) => self.threads.current_mut().written = sent,
            _ => {}
        }
        failure
    }

    pub(super) fn receive_unix(&mut self, handle: Handle, wanted: &Incoming) -> CallResult {
        let room = wanted.room();
        let peeks = wanted.flags & MSG_PEEK != 0;
        self.wait_for_packets(handle, wanted)?;
        let socket = self.unix_mut(handle);
        let sender = socket.inbox.packets.front().map(|it| &it.sender).filter(|name| **name != Name::Unnamed);
        let sender = sender.map(Name::encode).unwrap_or_default();
        let (bytes, files) = socket.inbox.read(socket.kind, room, peeks);
        if peeks {
            files.iter().for_each(|&file| self.open_files.hold(file));
        } else {
            socket.senders.clone().into_iter().for_each(|sender| self.open_files[sender].edges += 1);
        }
        let mut rest = &bytes[..];
        for &(address, length) in &wanted.buffers {
            let part;
            (part, rest) = rest.split_at(length.min(rest.len()));
            self.stores.put(address, part);
        }
        self.store_result(wanted.sender, &sender);
        let flags = self.receive_files(&files, wanted) | if rest.is_empty() { 0 } else { MSG_TRUNC };
        self.stores.put_int(wanted.flags_address, flags | wanted.flags & MSG_CMSG_CLOEXEC);
        Ok(if wanted.flags & MSG_TRUNC == 0 { bytes.len().min(room) } else { bytes.len() } as i64)
    }

    /// Returns when a read has its bytes, or no more will come.
    fn wait_for_packets(&mut self, handle: Handle, wanted: &Incoming) -> CallResult<()> {
        let socket = self.unix_mut(handle);
        if wanted.flags & (MSG_OOB | MSG_ERRQUEUE) != 0 {
            return fail(EOPNOTSUPP);
        }
        if socket.kind != Kind::Datagram && socket.peer.is_none() {
            return fail(if socket.kind == Kind::Stream { EINVAL } else { ENOTCONN });
        }
        let is_empty = socket.inbox.is_empty();
        if is_empty && take(&mut socket.is_reset) {
            return fail(ECONNRESET);
        }
        let takes_all = socket.kind == Kind::Stream && wanted.flags & MSG_WAITALL != 0;
        let needs_more =
            takes_all && socket.inbox.bytes < wanted.room() && socket.inbox.files().next().is_none();
        let is_new = take(&mut socket.inbox.awaited) == 0;
        if !socket.can_receive || !is_empty && !needs_more {
            return Ok(());
        }
        match self.wait_for_unix(handle, wanted.flags, SO_RCVTIMEO) {
            Err(Stop::Errno(_)) if !is_empty => Ok(()),
            Err(blocked @ Stop::Blocked(..)) if needs_more => {
                self.unix_mut(handle).inbox.awaited = wanted.room();
                self.unix(handle)
                    .open_peer()
                    .into_iter()
                    .for_each(|peer| self.open_files[peer].edges += u64::from(is_new));
                // The scheduler may have passed the sender already, which has room now.
                Err(if is_new { Stop::Blocked(Blocker::Transfer, Some(self.now())) } else { blocked })
            }
            failure => failure.map(drop),
        }
    }

    /// Blocks, or fails with EAGAIN.
    fn wait_for_unix(&mut self, handle: Handle, flags: i32, timeout_option: i32) -> CallResult {
        if flags & MSG_DONTWAIT == 0 {
            self.block_if_necessary(handle, fail(EAGAIN), timeout_option)
        } else {
            fail(EAGAIN)
        }
    }

    /// Returns the number of bytes that fit.
    fn queue_packet(&mut self, handle: Handle, message: &Outgoing<'_>) -> CallResult<usize> {
        let files = self.passed_files(message.control)?;
        let target = self.receiver(handle, message.address)?;
        let socket = self.unix(handle);
        let length = message.bytes.len();
        let length = match (socket.kind, self.unix(target).inbox.room_for(socket)) {
            _ if message.flags & MSG_OOB != 0 => return fail(EOPNOTSUPP),
            _ if !socket.can_send || !self.unix(target).can_receive => return fail(EPIPE),
            (Kind::Stream, _) if length == 0 => return Ok(0),
            (Kind::Datagram | Kind::Packets, _) if length > socket.buffer(SO_SNDBUF) => {
                return fail(EMSGSIZE);
            }
            (_, 0) => return fail(EAGAIN),
            // Linux lets the last packet overdraw the buffer, so a small write is never split.
            (Kind::Stream, room) => length.min(room.max(PIPE_BUF)),
            _ => length,
        };
        let packet =
            Packet { bytes: message.bytes[..length].to_vec().into(), sender: socket.name.clone(), files };
        packet.files.iter().for_each(|&file| self.open_files.hold(file));
        let inbox = &mut self.unix_mut(target).inbox;
        inbox.bytes += length;
        inbox.packets.push_back(packet);
        self.open_files.note_event(target);
        Ok(length)
    }

    fn receiver(&mut self, handle: Handle, address: &[u8]) -> CallResult<Handle> {
        let socket = self.unix_mut(handle);
        match (socket.kind, socket.peer.as_ref().map(|peer| peer.handle)) {
            (Kind::Datagram, _) if !address.is_empty() => self.find_unix_socket(Kind::Datagram, address),
            (Kind::Stream, peer) if !address.is_empty() => {
                fail(if peer.is_some() { EISCONN } else { EOPNOTSUPP })
            }
            (_, Some(Some(peer))) => Ok(peer),
            (_, None) => fail(ENOTCONN),
            (Kind::Datagram, Some(None)) => {
                socket.peer = None;
                fail(ECONNREFUSED)
            }
            (_, Some(None)) => fail(EPIPE),
        }
    }

    /// The files of SCM_RIGHTS.
    fn passed_files(&self, mut control: &[u8]) -> CallResult<Vec<Handle>> {
        let mut files = Vec::new();
        while control.len() >= CONTROL_HEADER {
            let length = word(control, 0) as usize;
            let data = control.get(CONTROL_HEADER..length).ok_or(Stop::Errno(EINVAL))?;
            if [8, 12].map(|offset| i32::from_ne_bytes(field(control, offset))) != [SOL_SOCKET, SCM_RIGHTS] {
                return Err(Stop::unsimulated("sendmsg (with control data other than descriptors)"));
            }
            for descriptor in data.as_chunks().0 {
                files.push(self.handle(i32::from_ne_bytes(*descriptor))?);
            }
            control = control.get(length.next_multiple_of(8)..).unwrap_or_default();
        }
        if files.len() > MOST_DESCRIPTORS { fail(EINVAL) } else { Ok(files) }
    }

    /// Gives descriptors to the files that fit, and closes the others. Returns MSG_CTRUNC in that case.
    fn receive_files(&mut self, files: &[Handle], wanted: &Incoming) -> i32 {
        let mut control = vec![0; CONTROL_HEADER];
        let mut result = 0;
        let flags = if wanted.flags & MSG_CMSG_CLOEXEC == 0 { 0 } else { O_CLOEXEC };
        for &file in files {
            match self.free_descriptor(0) {
                Ok(free) if control.len() + size_of::<i32>() <= wanted.control.capacity => {
                    control.extend((self.install(free, file, flags) as i32).to_ne_bytes());
                }
                _ => {
                    self.release(file);
                    result = MSG_CTRUNC;
                }
            }
        }
        let length = if control.len() == CONTROL_HEADER { 0 } else { control.len() };
        control[..CONTROL_HEADER]
            .copy_from_slice([length as i32, 0, SOL_SOCKET, SCM_RIGHTS].map(i32::to_ne_bytes).as_flattened());
        control.resize(length.next_multiple_of(8).min(wanted.control.capacity), 0);
        self.store_result(wanted.control, &control);
        result
    }

    fn store_result(&mut self, buffer: ResultBuffer, bytes: &[u8]) {
        self.stores.put(buffer.address, &bytes[..bytes.len().min(buffer.capacity)]);
        self.stores.put_int(buffer.length_address, bytes.len() as i32);
    }
}
