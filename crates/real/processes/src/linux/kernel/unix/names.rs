//! Binds Unix sockets to files and abstract names, and connects to them. The real machine's sockets do not show.

use std::collections::VecDeque;

use libc::*;
use rcsim_process_api::FileError;

use super::Kind;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::{CallResult, Stop, fail};
use crate::linux::kernel::descriptors::Handle;
use crate::linux::kernel::inodes::Inode;
use crate::linux::kernel::user_program::refuse;
use crate::linux::overlay::File;

const FAMILY: [u8; 2] = (AF_UNIX as u16).to_ne_bytes();
/// Libraries try these sockets, and do without them.
const OPTIONAL_SERVICES: [&str; 4] = ["/dev/log", "/run/systemd/", "/run/uuidd/", "/var/run/nscd/"];

#[derive(Clone, Default, PartialEq, Eq)]
pub(super) enum Name {
    #[default]
    Unnamed,
    Path(Vec<u8>),
    Abstract(Vec<u8>),
}

/// A socket follows its file to a new path.
#[derive(Clone, PartialEq, Eq)]
enum Binding {
    File(Inode),
    Abstract(Kind, Vec<u8>),
}

#[derive(Clone, Default)]
pub(in crate::linux::kernel) struct UnixNames {
    bound: Vec<(Binding, Handle)>,
    /// The number of names that the kernel has chosen.
    chosen: u32,
}

#[derive(Clone)]
pub(super) struct Listener {
    process: i32,
    /// Linux queues one connection more than this.
    backlog: u32,
    pub(super) queue: VecDeque<Handle>,
}

impl Name {
    fn decode(address: &[u8]) -> CallResult<Self> {
        if address.len() > size_of::<sockaddr_un>() {
            return fail(EINVAL);
        }
        match address.strip_prefix(&FAMILY) {
            None => fail(EINVAL),
            Some([]) => Ok(Self::Unnamed),
            Some([0, name @ ..]) => Ok(Self::Abstract(name.to_vec())),
            Some(path) => Ok(Self::Path(path.iter().copied().take_while(|&byte| byte != 0).collect())),
        }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        match self {
            Self::Unnamed => FAMILY.to_vec(),
            Self::Path(path) => [&FAMILY[..], path, &[0]].concat(),
            Self::Abstract(name) => [&FAMILY[..], &[0], name].concat(),
        }
    }
}

impl UnixNames {
    pub(super) fn forget(&mut self, handle: Handle) {
        self.bound.retain(|(_, bound)| *bound != handle);
    }

    fn find(&self, wanted: &Binding) -> Option<Handle> {
        self.bound.iter().find(|(binding, _)| binding == wanted).map(|(_, handle)| *handle)
    }
}

impl Kernel {
    pub(super) fn bind_unix(&mut self, handle: Handle, address: &[u8]) -> CallResult {
        let name = Name::decode(address)?;
        let binding = match &name {
            _ if self.unix(handle).name != Name::Unnamed => return fail(EINVAL),
            Name::Unnamed => {
                self.unix_names.chosen += 1;
                return self.bind_unix(
                    handle,
                    &Name::Abstract(format!("{:05x}", self.unix_names.chosen).into()).encode(),
                );
            }
            Name::Abstract(name) => Binding::Abstract(self.unix(handle).kind, name.clone()),
            Name::Path(path) => {
                let path = self.path_of_name(AT_FDCWD, path)?;
                match self.disk().create(&path, File::Socket) {
                    Err(FileError::Exists) => return fail(EADDRINUSE),
                    created => created?,
                };
                Binding::File(self.inode_at(&path, Some(0o777 & !self.process().umask)))
            }
        };
        if self.unix_names.find(&binding).is_some() {
            return fail(EADDRINUSE);
        }
        self.unix_names.bound.push((binding, handle));
        self.unix_mut(handle).name = name;
        Ok(0)
    }

    pub(super) fn listen_unix(&mut self, handle: Handle, backlog: u32) -> CallResult {
        let process = self.process().id;
        let backlog = backlog.min(self.network.tuning.longest_backlog);
        let socket = self.unix_mut(handle);
        if socket.kind == Kind::Datagram {
            return fail(EOPNOTSUPP);
        }
        if socket.name == Name::Unnamed || socket.peer.is_some() {
            return fail(EINVAL);
        }
        let queue = socket.listener.take().map(|old| old.queue).unwrap_or_default();
        socket.listener = Some(Listener { process, backlog, queue });
        Ok(0)
    }

    pub(super) fn connect_unix(&mut self, handle: Handle, address: &[u8]) -> CallResult {
        let kind = self.unix(handle).kind;
        let target = self.find_unix_socket(kind, address)?;
        if kind == Kind::Datagram {
            self.set_peer(handle, target, 0);
            return Ok(0);
        }
        let socket = self.unix(handle);
        let server = self.unix(target);
        if !server.can_receive {
            return fail(ECONNREFUSED);
        }
        let process = match server.listener.as_ref() {
            None => return fail(ECONNREFUSED),
            Some(it) if it.queue.len() > it.backlog as usize => {
                return self.block_if_necessary(handle, fail(EAGAIN), SO_SNDTIMEO);
            }
            Some(_) if socket.peer.is_some() => return fail(EISCONN),
            Some(_) if socket.listener.is_some() => return fail(EINVAL),
            Some(listener) => listener.process,
        };
        let accepted = self.open_files.insert(kind.new_socket(server.name.clone()), 0);
        self.set_peer(handle, accepted, process);
        self.set_peer(accepted, handle, self.process().id);
        self.unix_mut(target).listener.iter_mut().for_each(|listener| listener.queue.push_back(accepted));
        self.open_files.note_event(target);
        self.open_files.note_event(handle);
        Ok(0)
    }

    /// Returns the new descriptor, and the name of its peer.
    pub(super) fn accept_unix(&mut self, handle: Handle, flags: i32) -> CallResult<(i64, Name)> {
        let descriptor = self.free_descriptor(0)?;
        let socket = self.unix_mut(handle);
        let has_known_flags = flags & !(SOCK_NONBLOCK | SOCK_CLOEXEC) == 0;
        let listener = if has_known_flags { socket.listener.as_mut() } else { None };
        let accepted = match listener.map(|listener| listener.queue.pop_front()) {
            Some(Some(accepted)) => accepted,
            Some(None) if socket.can_receive => {
                return self.block_if_necessary(handle, fail(EAGAIN), SO_RCVTIMEO).and(fail(EAGAIN));
            }
            _ => return fail(if socket.kind == Kind::Datagram { EOPNOTSUPP } else { EINVAL }),
        };
        self.open_files[accepted].is_nonblocking = flags & SOCK_NONBLOCK != 0;
        let name = self.unix(accepted).peer.as_ref().map(|peer| peer.name.clone()).unwrap_or_default();
        Ok((self.install(descriptor, accepted, flags), name))
    }

    pub(super) fn find_unix_socket(&mut self, kind: Kind, address: &[u8]) -> CallResult<Handle> {
        let binding = match Name::decode(address)? {
            Name::Unnamed => return fail(EINVAL),
            Name::Abstract(name) => Binding::Abstract(kind, name),
            Name::Path(name) => {
                let path = self.path(AT_FDCWD, &name)?;
                if let Err(error) = self.disk().get(&path).map(drop) {
                    self.miss_service(&String::from_utf8_lossy(&name))?;
                    return Err(error.into());
                }
                Binding::File(self.inode_at(&path, None))
            }
        };
        let found = self.unix_names.find(&binding).ok_or(Stop::Errno(ECONNREFUSED))?;
        if self.unix(found).kind == kind { Ok(found) } else { fail(EPROTOTYPE) }
    }

    fn miss_service(&mut self, path: &str) -> CallResult<()> {
        // Without a real socket, Linux gives the same error.
        if OPTIONAL_SERVICES.iter().any(|known| path.starts_with(known))
            || !std::path::Path::new(path).exists()
        {
            return Ok(());
        }
        refuse(&format!("connects to another service at the Unix socket {path:?}"))
    }
}
