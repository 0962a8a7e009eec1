//! The memory that the driver shares with a server and its children.
//!
//! Only the holder of the baton touches the [`Mailbox`]. The driver writes an [`Order`] and passes the baton to a
//! process. The process runs until it needs an answer, appends that call to [`Mailbox::calls`], and passes the baton back.
//! Calls whose result follows from a [`Shortcut`] are appended without waiting, so a typical iteration of the event loop
//! needs one round trip.
//!
//! That is the protocol, but a server with a bug can write anything here at any time. The driver therefore works on
//! copies, and checks them.

use core::sync::atomic::AtomicU32;

/// The descriptor from which a new process is executed.
pub const EXECUTABLE_DESCRIPTOR: i32 = 3;
/// The descriptor from which a new process loads the library.
pub const LIBRARY_DESCRIPTOR: i32 = 4;
/// The descriptor from which a new process maps the [`Channel`].
pub const CHANNEL_DESCRIPTOR: i32 = 5;
/// After the channel, its file has a window of this many bytes for each file that a program maps with MAP_SHARED. The
/// driver answers such an `mmap` with the window's number.
pub const FILE_WINDOW: u64 = 1 << 40;

/// The size of each stack in bytes: the default of Linux.
pub const STACK_LIMIT: u64 = 8 << 20;

/// The memory of the simulated machine in bytes.
pub const MEMORY: u64 = 16 << 30;

/// The number of variables at the end of the environment that are meant for the dynamic loader only.
pub const LOADER_VARIABLES: usize = 2;

/// The name of the program in the stacks that a sanitizer prints.
pub const SANITIZER_PROGRAM: &str = "server";
/// The environment that sanitizers see. The check for leaks would need a tracer process, and servers expect a null
/// pointer from an allocation that is too large.
pub const SANITIZER_OPTIONS: &str = "\
    ASAN_OPTIONS=verify_asan_link_order=0:detect_leaks=0:allocator_may_return_null=1:symbolize=0:color=never:\
    use_sigaltstack=0:allocator_release_to_os_interval_ms=-1:quarantine_size_mb=64\0\
    UBSAN_OPTIONS=print_stacktrace=1:print_summary=1:report_error_type=1:symbolize=0:color=never:use_sigaltstack=0\0";

/// The maximum number of processes that share a channel; each has a slot, and the server has slot 0.
pub const SLOTS: usize = 128;
/// The maximum number of threads in a process.
pub const THREADS: usize = 1024;
/// Descriptors below this number can have a [`Shortcut`].
pub const SHORTCUTS: usize = 1024;
/// The maximum number of bytes that one call reads or writes.
pub const LARGEST_TRANSFER: usize = 4 << 20;
/// The size of each byte area. Pages that are never used take no memory.
pub const AREA: usize = 2 * LARGEST_TRANSFER;
/// The maximum number of [`Span`]s with coverage counters.
pub const COUNTER_SPANS: usize = 8192;
/// The value of a futex word that passes the baton.
pub const BATON: u32 = 1;

/// The real signal, SIGVTALRM, that asks a hung process for the stack of its loop.
pub const HANG_SIGNAL: i32 = 26;
/// The exit status of a process that has put that stack into [`Mailbox::text`]. Each function is its address in the
/// program's file, in 8 bytes, and the innermost comes first.
pub const HANG_TRACED: i32 = 126;

/// The content of `/proc/self/stat`, with a resident size of 16 MiB. Servers read it ten times a second.
pub const PROCESS_STATUS: &[u8] =
    b"1 (server) R 0 1 1 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 0 67108864 4096 0 0 0 0 0 0 0 0 0 0 0 0 0 17 0 0 0\n";

/// The whole shared memory. All zeros are a valid initial value.
#[repr(C)]
pub struct Channel {
    /// The part that may be used without holding the baton.
    pub batons: Batons,
    /// The part that belongs to the holder of the baton.
    pub mailbox: Mailbox,
}

/// Futex words. The receiver of the baton finds [`BATON`] in its word, and resets it to 0.
#[repr(C)]
pub struct Batons {
    /// The word of the driver.
    pub driver: AtomicU32,
    /// The word of each slot.
    pub processes: [AtomicU32; SLOTS],
    /// The real process ID of a new child in each slot. Linux writes it during the fork, but so can the server.
    pub claimed_ids: [AtomicU32; SLOTS],
}

/// The messages in both directions.
#[repr(C)]
pub struct Mailbox {
    /// The next step of the process that gets the baton.
    pub order: Order,
    /// CLOCK_MONOTONIC in ns.
    pub monotonic_ns: u64,
    /// CLOCK_REALTIME in ns.
    pub wall_ns: i64,
    /// The ID of the running process, as the server sees it.
    pub process_id: i32,
    /// Facts that the driver writes before the process starts.
    pub setup: Setup,
    /// Not 0 if the main thread is to answer [`query::NODE_FLAGS`] before each `epoll_wait`.
    pub wants_node_flags: u64,
    /// Not 0 if the process makes the calls [`request::MEMORY_READ`] and [`request::POLLS`].
    pub reports_steps: u64,
    /// The epoll descriptor to which [`Shortcut::WATCHED`] refers.
    pub poller: u64,
    /// A new descriptor must be below this number.
    pub descriptor_limit: u64,
    /// The number of valid entries in `shortcuts`.
    pub shortcut_count: usize,
    /// The shortcuts of the running process, by descriptor.
    pub shortcuts: [Shortcut; SHORTCUTS],
    /// The calls since the last order: each is a [`CallHeader`] followed by its input bytes.
    pub calls: Area,
    /// Writes to the memory of the process: each is an address and a length of 8 bytes, followed by the bytes.
    pub stores: Area,
    /// Copies of the unread bytes of sockets.
    pub read_ahead: Area,
    /// The argument of a query, and then its answer.
    pub text: Area,
    /// The places of the counters of a build with `--coverage`. The driver writes them before the process starts.
    pub counter_spans: CounterSpans,
    /// A copy of those counters, one span after the other.
    pub counts: Area,
}

/// A list of [`Span`]s.
#[repr(C)]
pub struct CounterSpans {
    /// The number of valid entries.
    pub count: usize,
    /// The entries.
    pub spans: [Span; COUNTER_SPANS],
}

/// A part of the program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct Span {
    /// The address of the part. In the channel, it is relative to the address of the entry point.
    pub offset: i64,
    /// The length of the part, in bytes.
    pub length: usize,
}

/// A byte buffer with a fixed capacity.
#[repr(C)]
pub struct Area {
    /// The number of bytes in use.
    pub length: usize,
    /// The buffer.
    pub bytes: [u8; AREA],
}

impl Area {
    /// The content.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes[..self.length.min(AREA)]
    }

    /// The number of bytes that still fit.
    pub fn room(&self) -> usize {
        AREA.saturating_sub(self.length)
    }

    /// Removes the content.
    pub fn clear(&mut self) {
        self.length = 0;
    }

    /// Appends bytes.
    ///
    /// # Panics
    /// They do not fit.
    pub fn push(&mut self, bytes: &[u8]) {
        self.bytes[self.length..][..bytes.len()].copy_from_slice(bytes);
        self.length += bytes.len();
    }

    /// Appends all parts or none: AddressSanitizer may object to one, and then appends its report instead.
    ///
    /// # Panics
    /// They do not fit.
    pub fn push_all<'a>(&mut self, parts: impl IntoIterator<Item = &'a [u8]>) {
        let mut end = self.length;
        for part in parts {
            self.bytes[end..][..part.len()].copy_from_slice(part);
            end += part.len();
        }
        self.length = end;
    }
}

/// Facts that a process needs from its start.
#[repr(C)]
pub struct Setup {
    /// The real process ID of the driver.
    pub driver_id: u64,
    /// Not 0 if the process is no server, and only saves [`Mailbox::counts`] in real files.
    pub saves_counts: u64,
    /// Not 0 if the process is a user's program, and no server.
    pub is_user_program: u64,
    /// The slot of the process that starts next. After `execve` it is that of the caller.
    pub slot: usize,
    /// The sanitizers that the program is built with.
    pub sanitizers: Sanitizers,
    /// The address of each [`Function`] minus the address of the entry point; 0 if the server does not have it.
    pub functions: [i64; Function::COUNT],
}

/// One of the constants of this type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(transparent)]
pub struct Sanitizers(u64);

impl Sanitizers {
    /// An ordinary build.
    pub const NONE: Self = Self(0);
    /// UBSan.
    pub const UNDEFINED_ONLY: Self = Self(1);
    /// AddressSanitizer, with or without UBSan.
    pub const ADDRESS: Self = Self(2);
}

/// A function of the server that the library calls or replaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
// `SYMBOLS` has the symbol of each variant.
#[allow(missing_docs)]
pub enum Function {
    DescribeNodes,
    FreeString,
    ListNodes,
    FreeNodeList,
    NodeInfo,
    SetResizePolicy,
    RestoreResizePolicy,
    ServerInfo,
    ServerInfoField,
    FreeServerInfo,
    SaveSnapshot,
    UsedMemory,
    CountKeys,
    IsActionPaused,
    AreClientsPaused,
    IsScriptRunning,
    IsScriptBusy,
    MemoryState,
    DiskError,
    HasGoodReplicas,
    RegisterCounters,
    Main,
}

impl Function {
    /// The number of variants.
    pub const COUNT: usize = Self::SYMBOLS.len();

    /// The symbols of each function.
    pub const SYMBOLS: [(Self, &[&str]); 22] = [
        (Self::DescribeNodes, &["clusterGenNodesDescription"]),
        (Self::FreeString, &["sdsfree"]),
        (Self::ListNodes, &["RM_GetClusterNodesList", "VM_GetClusterNodesList"]),
        (Self::FreeNodeList, &["RM_FreeClusterNodesList", "VM_FreeClusterNodesList"]),
        (Self::NodeInfo, &["RM_GetClusterNodeInfo", "VM_GetClusterNodeInfo"]),
        (Self::SetResizePolicy, &["dictSetResizeEnabled"]),
        (Self::RestoreResizePolicy, &["updateDictResizePolicy"]),
        (Self::ServerInfo, &["RM_GetServerInfo", "VM_GetServerInfo"]),
        (Self::ServerInfoField, &["RM_ServerInfoGetFieldC", "VM_ServerInfoGetFieldC"]),
        (Self::FreeServerInfo, &["RM_FreeServerInfo", "VM_FreeServerInfo"]),
        (Self::SaveSnapshot, &["rdbSave"]),
        (Self::UsedMemory, &["zmalloc_used_memory"]),
        (Self::CountKeys, &["countKeysInSlot"]),
        (Self::IsActionPaused, &["isPausedActions"]),
        (Self::AreClientsPaused, &["areClientsPaused"]),
        (Self::IsScriptRunning, &["scriptIsRunning"]),
        (Self::IsScriptBusy, &["scriptIsTimedout", "scriptIsTimedOut"]),
        (Self::MemoryState, &["getMaxmemoryState"]),
        (Self::DiskError, &["writeCommandsDeniedByDiskError"]),
        (Self::HasGoodReplicas, &["checkGoodReplicasStatus"]),
        (Self::RegisterCounters, &["__gcov_init", "llvm_gcov_init"]),
        (Self::Main, &["main"]),
    ];

    /// The function that has a symbol.
    pub fn named(symbol: &str) -> Option<Self> {
        Self::SYMBOLS.iter().find(|(_, symbols)| symbols.contains(&symbol)).map(|(function, _)| *function)
    }
}

/// The next step of a process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C)]
pub struct Order {
    /// A constant of [`query`], or 0 to continue a thread.
    pub query: u64,
    /// The index of the thread that continues.
    pub thread: usize,
    /// The result of the thread's call, or a constant of this type. After `clone`, the upper half is the index of the new
    /// thread or the slot of the new process.
    pub result: i64,
    /// The signal that the thread handles before its call returns.
    pub signal: Delivery,
}

impl Order {
    /// The result that makes the thread repeat its call after a signal handler.
    pub const RESTART: i64 = i64::MIN;
    /// The result that ends a query without an answer.
    pub const ABANDON: i64 = i64::MIN + 1;
}

/// A signal on its way to its handler.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C)]
pub struct Delivery {
    /// The address of the handler; 0 if there is no signal.
    pub handler: u64,
    /// The signal number.
    pub number: i32,
    /// `si_code`.
    pub code: i32,
    /// `si_pid`.
    pub sender: i32,
    /// `si_value`, or `si_status`.
    pub value: u64,
    /// The signal mask to restore after the handler.
    pub mask: u64,
}

/// Allows the library to know the result of calls on one descriptor without asking.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C)]
pub struct Shortcut {
    /// A combination of the constants of this type.
    pub flags: u32,
    /// Writes succeed up to this total length.
    pub write_room: u32,
    /// The position of the unread bytes in [`Mailbox::read_ahead`].
    pub read_start: u32,
    /// The number of unread bytes there.
    pub read_length: u32,
    /// The value of SO_ERROR, if [`Shortcut::SOCKET`] is set.
    pub error: i32,
    /// The socket's two ends, if [`Shortcut::HAS_PEER`] is set.
    pub local: Endpoint,
    /// See `local`.
    pub peer: Endpoint,
}

/// The port and the IP address of a `sockaddr_in`, in network byte order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C)]
pub struct Endpoint {
    /// `sin_port`.
    pub port: [u8; 2],
    /// `sin_addr`.
    pub ip: [u8; 4],
}

impl Shortcut {
    /// The read-ahead holds all unread bytes, so a longer read returns just those.
    pub const COMPLETE: u32 = 1;
    /// A read after the read-ahead fails with EAGAIN.
    pub const THEN_EMPTY: u32 = 2;
    /// The descriptor can be added to [`Mailbox::poller`].
    pub const UNWATCHED: u32 = 4;
    /// The descriptor can be modified in [`Mailbox::poller`], or removed from it.
    pub const WATCHED: u32 = 8;
    /// The descriptor is a socket, so `setsockopt` and `close` succeed.
    pub const SOCKET: u32 = 16;
    /// [`Shortcut::local`] and [`Shortcut::peer`] are valid.
    pub const HAS_PEER: u32 = 32;
    /// No other descriptor refers to the socket, and it has no status flag but the one in [`Shortcut::NONBLOCKING`].
    pub const PRIVATE: u32 = 64;
    /// The socket has O_NONBLOCK.
    pub const NONBLOCKING: u32 = 128;
    /// The socket is for IPv4, and neither connects nor listens.
    pub const UNUSED: u32 = 256;
    /// A read after the read-ahead returns 0.
    pub const THEN_END: u32 = 512;
    /// The socket listens, and no connection is waiting.
    pub const NOTHING_TO_ACCEPT: u32 = 1024;
    /// The descriptor is not open.
    pub const FREE: u32 = 2048;
}

/// The fixed part of a call.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CallHeader {
    /// The number of a system call, or a constant of [`request`].
    pub number: i64,
    /// The arguments, as in the registers.
    pub arguments: [u64; 6],
    /// The result that the library has already returned, or [`CallHeader::WAITS`].
    pub predicted: i64,
    /// The lengths of the two inputs: the memory behind pointer arguments.
    pub input_lengths: [usize; 2],
}

impl CallHeader {
    /// The caller waits for the result.
    pub const WAITS: i64 = i64::MIN;
    /// The encoded size in bytes.
    pub const SIZE: usize = 80;

    /// The bytes of the header.
    pub fn encode(&self) -> [u8; Self::SIZE] {
        let [a, b, c, d, e, f] = self.arguments;
        let [first, second] = self.input_lengths.map(|length| length as u64);
        let words = [self.number as u64, a, b, c, d, e, f, self.predicted as u64, first, second];
        let mut bytes = [0; Self::SIZE];
        bytes.copy_from_slice(words.map(u64::to_ne_bytes).as_flattened());
        bytes
    }

    /// The inverse of [`CallHeader::encode`].
    pub fn decode(bytes: &[u8; Self::SIZE]) -> Self {
        let (words, _) = bytes.as_chunks();
        let word = |index: usize| u64::from_ne_bytes(words[index]);
        Self {
            number: word(0) as i64,
            arguments: [word(1), word(2), word(3), word(4), word(5), word(6)],
            predicted: word(7) as i64,
            input_lengths: [word(8) as usize, word(9) as usize],
        }
    }
}

/// Calls that Linux does not have.
pub mod request {
    /// The library is ready, and waits for permission to run the server. Argument 0 is an address at the top of the stack.
    pub const START: i64 = -1;
    /// The thread has computed for the number of ns in argument 0.
    pub const COMPUTE: i64 = -2;
    /// The process is about to fork; argument 0 is its allocated memory in bytes.
    pub const PREPARE_FORK: i64 = -3;
    /// `getaddrinfo`. Arguments: name, service, flags, family, and the place for the socket address. The result is the
    /// length of that address, or an `EAI_` error.
    pub const RESOLVE: i64 = -4;
    /// An instruction has raised the signal in argument 0.
    pub const FAULT: i64 = -5;
    /// A signal handler has returned; argument 0 is the mask to restore.
    pub const HANDLER_RETURNED: i64 = -6;
    /// A query has ended; argument 0 is 1 if it has an answer.
    pub const ANSWER: i64 = -7;
    /// Like [`ANSWER`], for the node flags that precede an `epoll_wait`. The caller does not wait.
    pub const NODE_FLAGS: i64 = -8;
    /// The C library runs code of the vDSO that the library cannot emulate.
    pub const REAL_CLOCK: i64 = -9;
    /// The server opens `/proc/self/stat`.
    pub const MEMORY_READ: i64 = -10;
    /// The main thread is about to call `epoll_wait` with the descriptor in argument 0.
    pub const POLLS: i64 = -11;
    /// `sendmsg` on a Unix socket; EAFNOSUPPORT on other files. The arguments are those of `send`, and then the lengths of
    /// the address and of the control data, which precede the bytes in the buffer.
    pub const SEND_MESSAGE: i64 = -46;
    /// `recvmsg` on a Unix socket; EAFNOSUPPORT on other files. The arguments are those of `readv`, the flags, and the
    /// `msghdr` or null.
    pub const RECEIVE_MESSAGE: i64 = -47;
    /// Waits until the child of `vfork` with the ID in argument 0 has called `execve`, or has ended.
    pub const AWAIT_EXEC: i64 = -20;
    /// The child of `vfork` has changed the 4 bytes at the address in argument 0 to argument 1. Its parent must see that.
    pub const WRITE_TO_PARENT: i64 = -21;
}

/// The values of [`Order::query`].
pub mod query {
    /// The text of CLUSTER NODES.
    pub const NODE_TABLE: u64 = 1;
    /// The ID and the flags of each node.
    pub const NODE_FLAGS: u64 = 2;
    /// Fields of INFO. The argument is the section and then the fields, each followed by a zero byte.
    pub const INFO: u64 = 3;
    /// Forks a copy into the slot [`SNAPSHOT_SLOT`]. When the copy gets the baton, it saves an RDB file.
    pub const SNAPSHOT: u64 = 4;
    /// The number of keys in each hash slot that has any. The argument is the first and the last slot, in 2 bytes each.
    pub const KEY_COUNTS: u64 = 5;
    /// Whether the writes of clients are paused.
    pub const WRITES_PAUSED: u64 = 6;
    /// Whether a script is running.
    pub const SCRIPT_RUNS: u64 = 7;
    /// The results of the checks before a command.
    pub const REFUSALS: u64 = 8;
    /// Forks a copy of a user's program that uses another channel, and claims its ID in [`SNAPSHOT_SLOT`]. The argument is
    /// the path of that channel's file with a zero byte, and then the address, length, access and offset of each mapping of
    /// the present one, in 8 bytes each.
    pub const BRANCH: u64 = 9;
    /// The slot that is reserved for [`SNAPSHOT`].
    pub const SNAPSHOT_SLOT: usize = super::SLOTS - 1;
}
