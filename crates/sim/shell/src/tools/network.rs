//! Programs that look up hosts and probe ports.

use std::net::IpAddr;
use std::sync::Arc;

use crate::interpreter::{CommandOutcome, Flow, Interpreter};
use crate::machine::Writer;
use crate::options::Options;

/// Docker's name server.
const NAME_SERVER: &str = "127.0.0.11";

impl Interpreter {
    /// The addresses of a name. The lines that a script has in /etc/hosts come first.
    fn addresses(&self, name: &str) -> Result<Vec<IpAddr>, Flow> {
        let listed = self.file("/etc/hosts").unwrap_or_default();
        self.meter().spend(listed.len())?;
        self.meter().note_wait();
        let of_line = |line: &str| {
            let (ip, names) = line.split_once(char::is_whitespace)?;
            names.split_whitespace().any(|own| own == name).then(|| ip.parse().ok())?
        };
        let mut addresses: Vec<IpAddr> = listed.lines().filter_map(of_line).collect();
        if addresses.is_empty() && !name.is_empty() {
            let is_own = self.variables.text("HOSTNAME") == Some(name);
            let known = match self.machine.address(name) {
                None if is_own => self.machine.address(""),
                known => known,
            };
            addresses.extend(known.or((name == "localhost").then_some(IpAddr::from([127, 0, 0, 1]))));
        }
        Ok(addresses)
    }

    /// Whether a server listens at a port: the machine's redis-cli tries it.
    pub(crate) async fn is_port_open(&self, host: &str, port: &str) -> Result<bool, Flow> {
        if port.parse::<u16>().is_err() {
            return Err(self.refuse(format_args!("probing the port \"{port}\"")));
        }
        let words = ["redis-cli", "-h", host, "-p", port, "PING"].map(str::to_owned).to_vec();
        let silent: Writer = Arc::new(|_| ());
        let call = self.prepare_call(words, String::new(), [Arc::clone(&silent), silent])?;
        Ok(self.outside(self.machine.run(call)).await == 0)
    }
}

pub(crate) fn hostname(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let name = shell.variables.text("HOSTNAME").unwrap_or("localhost");
    let address = || shell.machine.address("").ok_or_else(|| options.refuse(shell));
    let text = match options.operands.is_empty() {
        false => return Err(options.refuse(shell)),
        true if options.has('I') => format!("{} ", address()?),
        true if options.has('i') => address()?.to_string(),
        true if options.has('s') => name.split('.').next().unwrap_or(name).to_owned(),
        true => name.to_owned(),
    };
    shell.print_line(&text).map(|()| 0)
}

/// `ip address`. A container has the interfaces `lo` and `eth0`; the prefix length is Docker's default.
pub(crate) fn ip(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let own = shell.machine.address("").ok_or_else(|| options.refuse(shell))?;
    let mut words = options.words();
    words.retain(|word| !["show", "s", "list", "dev"].contains(word));
    let interface = |number: u32, name: &str, address: String| match options.has('o') {
        true => format!("{number}: {name}    inet {address} {name}\n"),
        false => format!("{number}: {name}: <UP,LOWER_UP> state UP\n    inet {address} {name}\n"),
    };
    let ethernet = interface(2, "eth0", format!("{own}/16 scope global"));
    let text = match words[..] {
        ["a" | "addr" | "address", "eth0"] => ethernet,
        ["a" | "addr" | "address"] => interface(1, "lo", "127.0.0.1/8 scope host".to_owned()) + &ethernet,
        _ => return Err(options.refuse(shell)),
    };
    shell.print(&text).map(|()| 0)
}

/// `ifconfig`, for all interfaces or for `eth0`.
pub(crate) fn ifconfig(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let own = shell.machine.address("").ok_or_else(|| options.refuse(shell))?;
    let (ethernet, loopback) = match shell.has_busybox() {
        true => (
            format!("eth0      Link encap:Ethernet\n          inet addr:{own}  Mask:255.255.0.0"),
            "lo        Link encap:Local Loopback\n          inet addr:127.0.0.1  Mask:255.0.0.0",
        ),
        false => (
            format!("eth0: flags=4163<UP>  mtu 1500\n        inet {own}  netmask 255.255.0.0"),
            "lo: flags=73<UP>  mtu 65536\n        inet 127.0.0.1  netmask 255.0.0.0",
        ),
    };
    let text = match options.words()[..] {
        ["eth0"] => ethernet,
        [] => format!("{ethernet}\n\n{loopback}"),
        _ => return Err(options.refuse(shell)),
    };
    shell.print_line(&text).map(|()| 0)
}

pub(crate) fn getent(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let words = options.words();
    let [database @ ("hosts" | "ahosts" | "ahostsv4"), _, ..] = words[..] else {
        return Err(options.refuse(shell));
    };
    let mut status = 0;
    for name in &words[1..] {
        let addresses = shell.addresses(name)?;
        status = if addresses.is_empty() { 2 } else { status };
        for (index, ip) in addresses.iter().enumerate() {
            let first_name = if index == 0 { name } else { "" };
            shell.print(&match (database, shell.has_busybox()) {
                // The C library of Alpine gives one address, and the name again as its alias.
                ("hosts", true) if index > 0 => continue,
                ("hosts", true) => format!("{ip:<16}  {name}  {name}\n"),
                ("hosts", false) => format!("{ip:<15} {name}\n"),
                (_, true) => format!("{ip:<15} STREAM {name}\n{ip:<15} DGRAM  {name}\n"),
                (_, false) => format!("{ip:<15} STREAM {first_name}\n{ip:<15} DGRAM  \n{ip:<15} RAW    \n"),
            })?;
        }
    }
    Ok(status)
}

/// `dig +short`, which succeeds for an unknown name, too.
pub(crate) fn dig(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let mut words = options.words();
    let is_short = words.contains(&"+short");
    words.retain(|word| !["+short", "+search", "A", "a"].contains(word));
    match words[..] {
        [name] if is_short && !name.starts_with(['+', '@']) => {
            shell.addresses(name)?.iter().try_for_each(|ip| shell.print_line(&ip.to_string())).map(|()| 0)
        }
        _ => Err(options.refuse(shell)),
    }
}

pub(crate) fn host(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let ([name], None | Some("A" | "a")) = (&options.operands[..], options.value('t')) else {
        return Err(options.refuse(shell));
    };
    let addresses = shell.addresses(name)?;
    if addresses.is_empty() {
        return shell.print_line(&format!("Host {name} not found: 3(NXDOMAIN)")).map(|()| 1);
    }
    addresses.iter().try_for_each(|ip| shell.print_line(&format!("{name} has address {ip}"))).map(|()| 0)
}

pub(crate) fn nslookup(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let [name] = options.words()[..] else { return Err(options.refuse(shell)) };
    let addresses = shell.addresses(name)?;
    let sign = if shell.has_busybox() { ':' } else { '#' };
    shell.print_line(&format!("Server:\t\t{NAME_SERVER}\nAddress:\t{NAME_SERVER}{sign}53\n"))?;
    if addresses.is_empty() {
        return shell.print_line(&format!("** server can't find {name}: NXDOMAIN\n")).map(|()| 1);
    }
    let lines: String = addresses.iter().map(|ip| format!("Name:\t{name}\nAddress: {ip}\n")).collect();
    shell.print_line(&format!("Non-authoritative answer:\n{lines}")).map(|()| 0)
}

/// `ping -c`, which scripts use to resolve a name. Every host with an address answers.
pub(crate) async fn ping(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let ([name], Some(count @ 1..=100)) = (&options.operands[..], options.number::<u64>('c', shell)?) else {
        return Err(options.refuse(shell));
    };
    let Some(ip) = shell.addresses(name)?.first().copied() else {
        shell.print_error(&format!("ping: bad address '{name}'\n"));
        return Ok(if shell.has_busybox() { 1 } else { 2 });
    };
    let is_busybox = shell.has_busybox();
    shell.print_line(&format!(
        "PING {name} ({ip}){}",
        if is_busybox { ": 56 data bytes" } else { " 56(84) bytes of data." }
    ))?;
    let printed = if options.has('q') { 0 } else { count };
    for number in 0..printed {
        let source = if is_busybox {
            format!("{ip}: seq={number}")
        } else {
            format!("{name} ({ip}): icmp_seq={}", number + 1)
        };
        shell.print_line(&format!("64 bytes from {source} ttl=64 time=0.100 ms"))?;
    }
    shell.sleep((count - 1) * 1_000_000_000).await;
    let received = if is_busybox { "packets received" } else { "received" };
    shell.print_line(&format!(
        "\n--- {name} ping statistics ---\n{count} packets transmitted, {count} {received}, 0% packet loss"
    ))?;
    Ok(0)
}

/// `nc -z`
pub(crate) async fn netcat(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    match options.words()[..] {
        [host, port] if options.has('z') => Ok(i32::from(!shell.is_port_open(host, port).await?)),
        _ => Err(shell.refuse("nc without -z, a host and a port")),
    }
}
