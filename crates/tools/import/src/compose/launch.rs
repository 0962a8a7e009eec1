//! The command of a container that is no ready-made cluster: a server, or a script.

use rcsim_scenario::{SERVERS, code};
use rcsim_shell::{Dialect, absolute};

use super::image::{ContainerStart, ImageKind, StartScript, is_before_redis_5, names_redis};
use super::mounts::{self, MountedFile};
use super::rehearsal::StartedServer;
use super::service::Service;
use super::{Import, script};

/// The folders in which a program without a path is looked for, as far as users put scripts there.
const PATH: [&str; 4] = ["/usr/local/sbin", "/usr/local/bin", "/usr/bin", "/bin"];

const LINE_END_HELP: &str = "save the file with the line ends of Linux (LF)";

/// A container that runs what its command says.
pub(super) fn start(
    service: &Service,
    kind: ImageKind,
    entrypoint: Option<Vec<String>>,
    command: Option<Vec<String>>,
    mut start: ContainerStart,
    import: &mut Import<'_>,
) -> Option<ContainerStart> {
    // A script of the user may have the name of the image's entrypoint.
    let is_of_image = |word: &String| {
        word.ends_with("docker-entrypoint.sh") && program_file(word, &start, import).is_none()
    };
    let (has_entrypoint, mut words) = match entrypoint.as_deref() {
        None => (true, Vec::new()),
        Some(words) => match words.iter().position(is_of_image) {
            Some(at) => (true, words[at + 1..].to_vec()),
            None => (false, words.to_vec()),
        },
    };
    words.extend(command.unwrap_or_default());
    let replaced =
        if entrypoint.is_none() { program_file("docker-entrypoint.sh", &start, import) } else { None };
    let has_entrypoint = has_entrypoint && replaced.is_none();
    if let Some(path) = replaced {
        if words.is_empty() {
            words.push(default_server(&start).to_owned());
        }
        words.insert(0, path);
    } else if has_entrypoint {
        words = through_entrypoint(words, kind, &start);
        // An image that is built from a plain system has no entrypoint that changes the user.
        let is_plain = kind == ImageKind::Unknown && service.build.is_some();
        start.is_unprivileged =
            !is_plain && words.first().is_some_and(|first| first == default_server(&start));
    }
    // In an image of Redis 3 or 4 the shell translates the call, so that it is not blamed on that image's redis-cli.
    let calls_trib = words.iter().any(|word| word.ends_with("redis-trib.rb"));
    if start.system.name.contains("redis-trib") || (calls_trib && !is_before_redis_5(&start.system.name)) {
        words = without_trib(&words);
    }
    let Some(program) = words.first().and_then(|first| first.rsplit('/').next()) else {
        import.error(code::NOT_SIMULATED, service.argv_place, "this service runs nothing");
        return None;
    };
    if start.system.lacks(program) {
        return lacking(service, program, &start, import);
    }
    let words = server_in_shell(&words).unwrap_or(words);
    if is_server(&words) {
        check_operators(&words, service, import)?;
        let folder = start.folder.clone();
        let files = start.system.files.clone();
        start.servers.push(StartedServer { argv: words, folder, files, ..StartedServer::default() });
        return Some(start);
    }
    let text = script_text(&words, has_entrypoint, service, &start, import)?;
    start.script =
        Some(StartScript { text, place: service.argv_place, is_foreign: kind == ImageKind::Unknown });
    Some(start)
}

fn default_server(start: &ContainerStart) -> &'static str {
    if start.system.name.contains("valkey") { "valkey-server" } else { "redis-server" }
}

/// The command that the entrypoint of an official image makes of its arguments.
fn through_entrypoint(mut words: Vec<String>, kind: ImageKind, start: &ContainerStart) -> Vec<String> {
    let options = |name: &str| start.variable(name).unwrap_or_default().split_whitespace().map(str::to_owned);
    if words.is_empty() && kind == ImageKind::RedisStack {
        words.push("redis-server".to_owned());
        words.extend(
            mounts::covers(&start.mounts, "/redis-stack.conf").then(|| "/redis-stack.conf".to_owned()),
        );
        words.extend(["--protected-mode", "no"].map(str::to_owned));
        words
            .extend(shell_words::split(start.variable("REDIS_ARGS").unwrap_or_default()).unwrap_or_default());
    }
    if words.first().is_none_or(|first| first.starts_with('-') || first.ends_with(".conf")) {
        words.insert(0, default_server(start).to_owned());
    }
    // Valkey's entrypoint splits the variable at blanks, without regard to quotes, and adds it to any command.
    if kind == ImageKind::Server && default_server(start) == "valkey-server" {
        words.extend(options("VALKEY_EXTRA_FLAGS"));
    }
    words
}

/// Reports a container whose image lacks its program.
fn lacking<T>(
    service: &Service,
    program: &str,
    start: &ContainerStart,
    import: &mut Import<'_>,
) -> Option<T> {
    let message =
        format!("\"{}\" cannot start: the image {} has no {program}", service.name, start.system.name);
    let help =
        if program == "bash" { "use sh, or an image without Alpine" } else { "use an image that has it" };
    import.refuse(code::NOT_COMPOSE, service.argv_place, message, help);
    None
}

/// The call of redis-cli that does the same as one of its forerunner, `redis-trib.rb create --replicas 1 ...`.
fn without_trib(words: &[String]) -> Vec<String> {
    let mut rest = words.iter().skip_while(|word| !["create", "check", "info"].contains(&word.as_str()));
    let mut call = ["redis-cli", "--cluster"].map(str::to_owned).to_vec();
    let mut options = vec!["--cluster-yes".to_owned()];
    while let Some(word) = rest.next() {
        match word.as_str() {
            "--replicas" => {
                options.extend(["--cluster-replicas".to_owned(), rest.next().cloned().unwrap_or_default()])
            }
            _ => call.push(word.clone()),
        }
    }
    call.extend(options);
    call
}

fn is_server(argv: &[String]) -> bool {
    let program = argv.first().and_then(|program| program.rsplit('/').next());
    program.is_some_and(|program| SERVERS.contains(&program))
}

/// Docker starts a command without a shell, which would give signs such as `&&` to the server.
fn check_operators(words: &[String], service: &Service, import: &mut Import<'_>) -> Option<()> {
    let Some(sign) = words.iter().find(|word| ["&&", "||", ";", "|", "&", ">"].contains(&word.as_str()))
    else {
        return Some(());
    };
    let message = format!("no shell reads this command, so \"{sign}\" is an argument of {}", words[0]);
    let help = "write it as a script: [\"sh\", \"-c\", \"...\"]";
    import.error(code::NOT_SIMULATED, service.argv_place, message).help(help);
    None
}

/// The command of `sh -c "exec redis-server ..."`.
fn server_in_shell(words: &[String]) -> Option<Vec<String>> {
    let text = ShellCall::read(words).filter(|shell| shell.is_text)?.operands.first()?;
    if text.trim().contains([';', '&', '|', '(', ')', '<', '>', '`', '$', '\n']) {
        return None;
    }
    let mut inside = shell_words::split(text).ok()?;
    if inside.first().is_some_and(|first| first == "exec") {
        inside.remove(0);
    }
    is_server(&inside).then_some(inside)
}

/// The command line of a shell.
struct ShellCall<'w> {
    program: &'w str,
    /// `set` lines for the options that change what a script does.
    options: String,
    /// Whether the first operand is the script itself (`-c`), not its path.
    is_text: bool,
    operands: &'w [String],
}

impl ShellCall<'_> {
    fn read(words: &[String]) -> Option<ShellCall<'_>> {
        let words = if words.first()?.ends_with("/env") { &words[1..] } else { words };
        let (program, mut operands) = words.split_first()?;
        let program =
            program.rsplit('/').next().filter(|name| ["sh", "bash", "ash", "dash"].contains(name))?;
        let mut options = String::new();
        let mut is_text = false;
        while let Some((option, rest)) = operands.split_first().filter(|(first, _)| first.starts_with('-')) {
            operands = rest;
            if !option.starts_with("--") {
                for letter in option.chars() {
                    match (letter, operands) {
                        ('c', _) => is_text = true,
                        ('e' | 'u' | 'f' | 'a', _) => options += &format!("set -{letter}\n"),
                        ('o', [name, rest @ ..]) => {
                            options += &format!("set -o {name}\n");
                            operands = rest;
                        }
                        _ => (),
                    }
                }
            }
        }
        Some(ShellCall { program, options, is_text, operands })
    }

    /// A script that does by itself what this shell does with a text and arguments.
    fn script(&self, text: &str, arguments: &[String], start: &ContainerStart) -> String {
        let dialect = Dialect::of_first_line(&format!("#!{}", self.program)).or(start.system.sh);
        let uses_arguments = !arguments.is_empty() && text.contains('$');
        let set =
            if uses_arguments { format!("set -- {}\n", shell_words::join(arguments)) } else { String::new() };
        format!("{}{}{set}{}", script::first_line(dialect), self.options, script::parts(text).1.trim())
    }
}

/// The path of a program that is mounted or copied into the container.
pub(super) fn program_file(name: &str, start: &ContainerStart, import: &Import<'_>) -> Option<String> {
    let folders: &[&str] = if name.contains('/') { &[&start.folder] } else { &PATH };
    let mut paths = folders.iter().map(|folder| absolute(folder, name));
    paths.find(|path| start.system.read(&start.mounts, path, import.surroundings).is_some())
}

/// Whether these words, or a script file among them, call a server or redis-cli.
pub(super) fn calls_redis(words: &[String], start: &ContainerStart, import: &Import<'_>) -> bool {
    let is_in_file = |word: &str| {
        let path = program_file(word, start, import).unwrap_or_else(|| absolute(&start.folder, word));
        let text = start.system.read(&start.mounts, &path, import.surroundings);
        text.is_some_and(|text| (text.starts_with("#!") || word.ends_with(".sh")) && names_redis(&text))
    };
    let is_supervised = |path: &str| {
        let text = start.system.read(&start.mounts, path, import.surroundings);
        text.is_some_and(|text| text.contains("[program:") && names_redis(&text))
    };
    words.iter().any(|word| names_redis(word) || word.split_whitespace().any(is_in_file))
        || mounts::targets(&start.mounts).any(is_supervised)
}

/// The script that these words run: a text, a file, or one command.
fn script_text(
    words: &[String],
    has_entrypoint: bool,
    service: &Service,
    start: &ContainerStart,
    import: &mut Import<'_>,
) -> Option<String> {
    let shell = ShellCall::read(words);
    let (path, arguments) = match shell.as_ref().map(|shell| (shell, shell.operands)) {
        Some((shell, [text, rest @ ..])) if shell.is_text => {
            return Some(shell.script(text, rest.get(1..).unwrap_or_default(), start));
        }
        Some((_, [name, rest @ ..])) => {
            (program_file(name, start, import).unwrap_or_else(|| absolute(&start.folder, name)), rest)
        }
        _ => match program_file(&words[0], start, import) {
            Some(path) => (path, &words[1..]),
            None if is_path_of_script(&words[0]) => (absolute(&start.folder, &words[0]), &words[1..]),
            None => return Some(shell_words::join(words)),
        },
    };
    let text = read_script(&path, service, start, import)?;
    let named = text.lines().next().and_then(|line| line.strip_prefix("#!"));
    if shell.is_none() && named.is_none() && !has_entrypoint {
        let message = format!("\"{}\" cannot start: {path} has no #! line (exec format error)", service.name);
        import.error(code::NOT_COMPOSE, service.argv_place, message).help("begin the file with #!/bin/sh");
        return None;
    }
    if shell.is_none() {
        check_executable(&path, &text, service, start, import)?;
    }
    let named: Vec<String> = named.unwrap_or("sh").split_whitespace().map(str::to_owned).collect();
    let Some(shell) = shell.or_else(|| ShellCall::read(&named)) else {
        let message = format!("{path} is not a shell script, and {} is not simulated", named.join(" "));
        import.error(code::NOT_SIMULATED, service.argv_place, message);
        return None;
    };
    if start.system.lacks(shell.program) {
        return lacking(service, shell.program, start, import);
    }
    let has_returns = text.contains("\r\n");
    if has_returns && shell.program == "sh" && start.system.sh.is_none() {
        let message = format!(
            "the lines of {path} end as in Windows, and the shell of {} is not known",
            start.system.name
        );
        import.error(code::NOT_SIMULATED, service.argv_place, message).help(LINE_END_HELP);
        return None;
    } else if has_returns {
        let note = format!(
            "the lines of {path} end as in Windows, and the shell takes the \\r for a part of each line; {LINE_END_HELP}"
        );
        if !import.notes.contains(&note) {
            import.possible_causes.push((service.argv_place, note.clone()));
            import.notes.push(note);
        }
    }
    // A script that asks for its own path has to be run from there. So does one whose line ends must stay as they are.
    if has_returns || ["$0", "${0", "BASH_SOURCE"].iter().any(|name| text.contains(name)) {
        let flags = if shell.options.contains("set -e") { " -e" } else { "" };
        let call = format!(
            "{}{flags} {} {}",
            shell.program,
            shell_words::quote(&path),
            shell_words::join(arguments)
        );
        return Some(script::first_line(start.system.sh) + call.trim_end());
    }
    Some(shell.script(&text, arguments, start))
}

/// Reports a script file that Linux does not start as a program.
fn check_executable(
    path: &str,
    text: &str,
    service: &Service,
    start: &ContainerStart,
    import: &mut Import<'_>,
) -> Option<()> {
    // The Dockerfile may change the mode of a file that it copies, but not that of a mounted file.
    let lacks_mode = match mounts::file(&service.mounts, path, import.surroundings) {
        Some(MountedFile::Host(host, _)) => {
            !import.surroundings.is_executable(&host) && !start.system.files.contains_key(path)
        }
        _ => false,
    };
    let (why, help) = if lacks_mode {
        (
            "is not executable (permission denied)",
            "run chmod +x on the mounted file, or put sh before its path",
        )
    } else if text.starts_with("#!") && text.split('\n').next().is_some_and(|line| line.ends_with('\r')) {
        ("has the line ends of Windows, so Linux does not find the shell of its #! line", LINE_END_HELP)
    } else {
        return Some(());
    };
    let message = format!("\"{}\" cannot start: {path} {why}", service.name);
    import.error(code::NOT_COMPOSE, service.argv_place, message).help(help);
    None
}

/// Whether this is the path of a file that the image cannot have by itself.
fn is_path_of_script(word: &str) -> bool {
    let name = word.rsplit('/').next().unwrap_or(word);
    word.contains('/') && !word.contains(' ') && !names_redis(word) && !rcsim_shell::is_known(name)
}

fn read_script(
    path: &str,
    service: &Service,
    start: &ContainerStart,
    import: &mut Import<'_>,
) -> Option<String> {
    let read = match (start.system.files.get(path), mounts::file(&start.mounts, path, import.surroundings)) {
        (Some(text), _) => Ok(text.clone()),
        (None, Some(MountedFile::Host(host, _))) => import
            .surroundings
            .read(&host)
            .map_err(|why| format!("cannot read {}: {why}", host.trim_start_matches("./"))),
        (None, Some(MountedFile::Text(text))) => Ok(text),
        (None, None) if mounts::kept(&start.mounts, path).is_some() => {
            let message = format!("{path} is in a volume, whose files rcsim does not know");
            import.error(code::NOT_SIMULATED, service.argv_place, message);
            return None;
        }
        (None, None) if start.system.official.is_some() => Err(format!("no file is mounted at {path}")),
        (None, None) => {
            let message =
                format!("{path} is a part of the image {}, which is not simulated", start.system.name);
            import.error(code::NOT_SIMULATED, service.argv_place, message);
            return None;
        }
    };
    match read {
        Ok(text) => Some(text),
        Err(why) => {
            let message = format!("the service \"{}\" cannot start: {why}", service.name);
            import.error(code::NOT_COMPOSE, service.argv_place, message);
            None
        }
    }
}
