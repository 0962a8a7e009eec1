//! Runs shell scripts of the scenario as programs.
//!
//! The servers that a script starts are nodes of the scenario, and run from time 0. The script finds them by their port
//! on its machine, and can stop them and start them again. They end with the script, as in a container, unless the
//! script stays.

use std::collections::BTreeMap;
use std::future::Future;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rcsim_client::operator::{CliEnvironment, redis_cli_piped, unsupported_option};
use rcsim_client::program::{HostRequest, Outlet, ProcessState, Program, Shell};
use rcsim_devices::HostIx;
use rcsim_protocol::Version;
use rcsim_protocol::version::ServerFamily;
use rcsim_scenario::{
    AWAIT_PROGRAM, AbsentServers, BEFORE_7_0, CANNOT_CONTINUE, NODE_VARIABLE, Script, ServerCall,
    StartingServers, TOOL_VARIABLE,
};
use rcsim_shell::{Call, DETACHED, Ending, Folder, Interpreter, Machine, RunningCall, STAYS, Signal, Writer};

use super::command_line::{NodeAccess, as_on_node};
use super::node_files::NodeFiles;
use crate::io::Io;
use crate::timeline::ClusterContext;

/// The interval at which Docker Compose checks the containers that a service depends on.
const DEPENDENCY_POLL_NS: u64 = 500_000_000;
/// The interval at which a script checks whether a server has exited after a signal.
const SIGNAL_POLL_NS: u64 = 50_000_000;
/// The maximum number of checks whether a server has exited after a signal.
const SIGNAL_POLLS: u32 = 600;

/// The operating system that a shell script sees: its programs, host names and servers.
#[derive(Clone)]
struct TerminalMachine {
    shell: Shell,
    /// The IP addresses of all nodes, by host name.
    hosts: Arc<BTreeMap<String, IpAddr>>,
    own: IpAddr,
    /// The nodes by name, for scripts that run as if on a node's machine.
    nodes: Arc<BTreeMap<String, NodeAccess>>,
    /// The ports of the servers that the script has started, each with its last process ID.
    servers: Arc<Mutex<BTreeMap<u16, u32>>>,
    starting: Arc<StartingServers>,
    absent: Arc<AbsentServers>,
    /// Set if it runs on the host of a node.
    files: Option<Arc<NodeFiles>>,
}

/// Wraps a shell script in a program that runs on this terminal. The exit status is that of the script's last command.
pub(super) fn script_as_program(script: &Script, terminal: HostIx, cx: &ClusterContext<'_>) -> Program {
    let io = &*cx.io;
    let nodes = Arc::new(NodeAccess::of_all_nodes(cx));
    let text = Arc::<str>::from(script.to_string());
    let is_bash = script.is_bash();
    let hosts = Arc::new(io.registry.host_names().clone());
    let own = io.addresses.ip(terminal);
    let files =
        io.directory.place_of(terminal).map(|place| Arc::new(NodeFiles::of(cx.hosts[place].machine())));
    Program::new(move |shell| {
        let text = Arc::clone(&text);
        let hosts = Arc::clone(&hosts);
        let [out, err] = [Outlet::Out, Outlet::Err].map(|outlet| terminal_writer(&shell, outlet));
        let machine = TerminalMachine {
            shell,
            hosts,
            own,
            nodes: Arc::clone(&nodes),
            servers: Arc::default(),
            starting: Arc::default(),
            absent: Arc::default(),
            files: files.clone(),
        };
        let interpreter = Interpreter::new(Arc::new(machine.clone()), out, err, is_bash);
        Box::pin(async move {
            let ending = interpreter.clone().execute(&text).await;
            for change in machine.files.iter().flat_map(|files| files.changes(&interpreter)) {
                machine.shell.ask_host(change).await;
            }
            machine.finish_script(ending).await
        })
    })
    .keeping_unwanted_connections()
}

/// Performs a script's request to find, start or signal a server on its machine, or to find another program. Returns
/// the state of that process afterwards.
pub(super) fn answer_script_request(
    request: &HostRequest,
    terminal: HostIx,
    cx: &mut ClusterContext<'_>,
) -> ProcessState {
    let port = match request {
        HostRequest::FindProgram(id) => return program_state(id, cx.io),
        HostRequest::ChangeFile(name, text) => {
            if let Some(place) = cx.io.directory.place_of(terminal) {
                cx.hosts[place].machine_mut().change_file(name, text.clone());
            }
            return ProcessState::Unknown;
        }
        HostRequest::FindServer(port)
        | HostRequest::StartServer(port)
        | HostRequest::TerminateServer(port)
        | HostRequest::KillServer(port) => *port,
    };
    let address = SocketAddr::new(cx.io.addresses.ip(terminal), port);
    let Some(place) = cx.io.directory.places().find(|it| cx.io.addresses.client_address(*it) == address)
    else {
        return ProcessState::Unknown;
    };
    let machine = cx.hosts[place].machine();
    match request {
        HostRequest::TerminateServer(_) if machine.has_process() => cx.host(place).terminate(),
        HostRequest::TerminateServer(_) | HostRequest::KillServer(_) => _ = cx.host(place).crash(),
        HostRequest::StartServer(_) if machine.is_down() && machine.has_power() => {
            cx.host(place).start_process()
        }
        _ => {}
    }
    if cx.hosts[place].machine().is_down() { ProcessState::Ended(0) } else { ProcessState::Running }
}

/// The state of the program of the timeline entry with this ID. A program that has not started counts as running.
fn program_state(id: &str, io: &Io) -> ProcessState {
    match io.journal.programs.iter().rfind(|program| program.id == id).and_then(|program| program.ended) {
        Some(end) => ProcessState::Ended(end.status),
        None if io.plan.iter().any(|entry| entry.id == id) => ProcessState::Running,
        None => ProcessState::Unknown,
    }
}

/// The loopback address if `name` is `localhost`, else `None`.
pub(super) fn resolve_localhost(name: &str) -> Option<IpAddr> {
    (name == "localhost").then_some(Ipv4Addr::LOCALHOST.into())
}

/// A writer that prints to the terminal's standard output or standard error.
fn terminal_writer(shell: &Shell, outlet: Outlet) -> Writer {
    let shell = shell.clone();
    Arc::new(move |text| match outlet {
        Outlet::Out => shell.print(text),
        Outlet::Err => shell.print_error(text),
    })
}

/// Removes the TLS options from a redis-cli command line; TLS connections are simulated as plain ones.
fn remove_tls_options(words: &[String]) -> Vec<String> {
    let mut kept = Vec::new();
    let mut rest = words.iter();
    while let Some(word) = rest.next() {
        match word.as_str() {
            "--tls" | "--insecure" => (),
            "--cert" | "--key" | "--cacert" | "--cacertdir" | "--sni" => _ = rest.next(),
            _ => kept.push(word.clone()),
        }
    }
    kept
}

fn base_name(program: &str) -> &str {
    program.rsplit('/').next().unwrap_or(program)
}

impl TerminalMachine {
    fn lock_servers(&self) -> MutexGuard<'_, BTreeMap<u16, u32>> {
        self.servers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn port_of_process(&self, process: u32) -> Option<u16> {
        self.lock_servers().iter().find(|(_, other)| **other == process).map(|(port, _)| *port)
    }

    /// Kills the servers of a script that has exited, as its container would, and returns the exit status.
    async fn finish_script(&self, ending: Ending) -> i32 {
        // Use a new task, because the script's first task may still be waiting for something.
        let shell = self.shell.beside();
        let obstacle = match ending {
            // The server of a node waits for its script, unless that has ended by starting it.
            Ending::Stays | Ending::Unfinished if self.files.is_some() && self.lock_servers().is_empty() => {
                std::future::pending().await
            }
            Ending::Stays | Ending::Unfinished => return 0,
            Ending::Refused(why) | Ending::OverLimit(why) => why,
            Ending::Exited(status) => {
                let ports: Vec<u16> = self.lock_servers().keys().copied().collect();
                let mut has_killed = false;
                for port in ports {
                    has_killed |=
                        shell.ask_host(HostRequest::FindServer(port)).await == ProcessState::Running;
                    shell.ask_host(HostRequest::KillServer(port)).await;
                }
                if !has_killed {
                    return status;
                }
                format!("the script of a container ended with status {status}, and its servers ended with it")
            }
        };
        shell.print_error(&format!("rcsim: {obstacle}\n"));
        CANNOT_CONTINUE
    }

    async fn start_server(&self, call: &Call) -> i32 {
        let server = match ServerCall::of(call, &|_| None) {
            Ok(server) => server,
            Err(status) => return status,
        };
        let is_known = self.lock_servers().contains_key(&server.port);
        if is_known
            && self.shell.ask_host(HostRequest::FindServer(server.port)).await == ProcessState::Running
        {
            (call.out)(&format!("Failed listening on port {} (tcp), aborting.\n", server.port));
            return i32::from(!server.is_daemon);
        }
        self.lock_servers().insert(server.port, call.process());
        self.starting.add(&server, call);
        if is_known {
            self.shell.ask_host(HostRequest::StartServer(server.port)).await;
        }
        if server.is_daemon { DETACHED } else { STAYS }
    }

    /// Waits until the scripts of other timeline entries have exited, like Docker Compose's `depends_on`.
    async fn await_scripts(&self, call: &Call) -> i32 {
        for id in &call.words[1..] {
            loop {
                match self.shell.ask_host(HostRequest::FindProgram(id.clone())).await {
                    ProcessState::Running => self.shell.sleep(DEPENDENCY_POLL_NS).await,
                    // A dependency that was removed from the timeline (`Unknown`) is not waited for.
                    ProcessState::Ended(0) | ProcessState::Unknown => break,
                    ProcessState::Ended(status) => {
                        (call.err)(&format!(
                            "rcsim: a container does not start, because {id} exited with {status}\n"
                        ));
                        return CANNOT_CONTINUE;
                    }
                }
            }
        }
        0
    }

    async fn run_redis_cli(&self, call: Call) -> i32 {
        self.starting.write_files();
        if let Some(output) = self.absent.answer(&call) {
            (call.out)(&output);
            return 0;
        }
        let mut words = remove_tls_options(&call.words);
        let mut environment = CliEnvironment::default();
        if let Some((node, access)) =
            call.environment.get(NODE_VARIABLE).and_then(|it| self.nodes.get_key_value(it))
        {
            words = as_on_node(words, node, |name| Some(self.nodes.get(name)?.port));
            access.password.iter().for_each(|password| environment.set("REDISCLI_AUTH", password));
        }
        if let Some(option) = unsupported_option(&words) {
            call.refuse(&format!("the option {option} of {} is not simulated", words[0]));
            return 2;
        }
        let Call { environment: variables, input, out, err, .. } = call;
        for (name, value) in &variables {
            environment.set(name, value);
        }
        let tool = variables.get(TOOL_VARIABLE).map_or("", String::as_str);
        if tool == BEFORE_7_0 {
            environment.install_before_7_0();
        }
        if let Some((version, ..)) = Version::ALL.iter().find(|(_, name, _)| *name == tool) {
            environment.install(*version);
        }
        let shell = self.shell.printing_to(Arc::new(move |outlet, text| match outlet {
            Outlet::Out => out(text),
            Outlet::Err => err(text),
        }));
        redis_cli_piped(&shell, &words, &environment, input.as_deref().unwrap_or_default()).await
    }
}

impl Machine for TerminalMachine {
    fn has(&self, program: &str) -> bool {
        ServerCall::is_program(program)
            || ServerFamily::of_tool(program).is_some()
            || program == base_name(AWAIT_PROGRAM)
    }

    fn run(&self, call: Call) -> RunningCall<'_> {
        Box::pin(async move {
            let program = base_name(&call.words[0]);
            if ServerCall::is_program(program) {
                self.start_server(&call).await
            } else if program == base_name(AWAIT_PROGRAM) {
                self.await_scripts(&call).await
            } else {
                self.run_redis_cli(call).await
            }
        })
    }

    fn sleep(&self, span_ns: u64) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(async move {
            self.shell.sleep(span_ns).await;
            self.starting.write_files();
        })
    }

    fn now_ms(&self) -> Pin<Box<dyn Future<Output = u64> + Send + '_>> {
        Box::pin(self.shell.now_ms())
    }

    fn read(&self, path: &str) -> Option<String> {
        self.files.as_ref()?.read(path)
    }

    fn folder(&self, path: &str) -> Folder {
        self.files.as_ref().map_or(Folder::Unknown, |files| files.folder(path))
    }

    fn address(&self, name: &str) -> Option<IpAddr> {
        match name {
            "" => Some(self.own),
            name => self
                .hosts
                .get(name)
                .copied()
                .or_else(|| resolve_localhost(name))
                .or_else(|| name.parse().ok()),
        }
    }

    fn beside(&self) -> Arc<dyn Machine> {
        Arc::new(TerminalMachine { shell: self.shell.beside(), ..self.clone() })
    }

    fn signal(&self, process: u32, signal: Signal) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(async move {
            let Some(port) = self.port_of_process(process) else { return };
            let request = match signal {
                Signal::Terminate => HostRequest::TerminateServer(port),
                Signal::Kill => HostRequest::KillServer(port),
            };
            let mut state = self.shell.ask_host(request).await;
            // Wait here until the server has exited: the shell's `wait` assumes that a signal ends a process at once.
            for _ in 0..SIGNAL_POLLS {
                if state != ProcessState::Running {
                    return;
                }
                self.shell.sleep(SIGNAL_POLL_NS).await;
                state = self.shell.ask_host(HostRequest::FindServer(port)).await;
            }
        })
    }

    fn is_running(&self, process: u32) -> Pin<Box<dyn Future<Output = bool> + Send + '_>> {
        Box::pin(async move {
            let Some(port) = self.port_of_process(process) else { return false };
            !matches!(self.shell.ask_host(HostRequest::FindServer(port)).await, ProcessState::Ended(_))
        })
    }
}
