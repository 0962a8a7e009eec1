//! All builtins and small programs, each with the options that it implements (`options` explains the notation).

use crate::builtins::{conditions, control, declarations, jobs, printing, reading};
use crate::interpreter::{CommandOutcome, Interpreter, Running};
use crate::options::Options;
use crate::tools::{awk, columns, files, grep, lines, network, redis_trib, runners, sed, supervisor, system};

/// Programs that a script may name in a branch that it does not take.
pub(crate) const REFUSED_WHEN_CALLED: [&str; 9] =
    ["curl", "wget", "ps", "find", "ln", "install", "stty", "renice", "jobs"];

/// The shells in which a command exists, and whether it is a program.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum CommandClass {
    /// A special builtin of POSIX: its errors end dash and ash, and assignments before it last.
    Special,
    Builtin,
    NotInDash,
    BashOnly,
    BuiltinAndProgram,
    Program,
}

#[derive(Clone, Copy)]
pub(crate) enum Run {
    Now(fn(&mut Interpreter, &Options) -> CommandOutcome),
    Later(for<'a> fn(&'a mut Interpreter, &'a Options) -> Running<'a, i32>),
}

pub(crate) struct CommandEntry {
    pub(crate) name: &'static str,
    pub(crate) class: CommandClass,
    pub(crate) options: &'static str,
    pub(crate) run: Run,
}

pub(crate) fn find(name: &str) -> Option<&'static CommandEntry> {
    COMMANDS.binary_search_by_key(&name, |entry| entry.name).ok().map(|index| &COMMANDS[index])
}

macro_rules! commands {
    ($($name:literal $class:ident $options:tt $when:ident $run:path;)*) => {
        &[$(CommandEntry { name: $name, class: CommandClass::$class, options: $options, run: commands!($when $run) }),*]
    };
    (now $run:path) => { Run::Now($run) };
    (later $run:path) => { Run::Later(|shell, options| Box::pin($run(shell, options))) };
}

const APT: &str = "y=yes=assume-yes q=quiet f=fix-broken m=fix-missing o:=option \
    _=no-install-recommends=no-install-suggests=allow-unauthenticated=allow-releaseinfo-change=force-yes";
const GREP: &str = "E=extended-regexp F=fixed-strings !P=perl-regexp i=ignore-case v=invert-match w=word-regexp \
    x=line-regexp q=quiet=silent s=no-messages c=count o=only-matching n=line-number h=no-filename a=text e:=regexp \
    m:=max-count A:=after-context B:=before-context C:=context";

/// All commands that the shell implements, sorted by name.
pub(crate) static COMMANDS: &[CommandEntry] = commands! {
    "." Special "*" later control::source;
    ":" Special "*" now control::succeed;
    "[" BuiltinAndProgram "*" now conditions::test;
    "apk" Program "q U u t: _=no-cache=update=upgrade=quiet=no-progress=update-cache=virtual" now system::install_packages;
    "apt" Program APT now system::install_packages;
    "apt-get" Program APT now system::install_packages;
    "ash" Program "*" later runners::shell;
    "awk" Program "+ F: v:" now awk::awk;
    "basename" Program "+" now files::basename;
    "bash" Program "*" later runners::shell;
    "break" Special "*" now control::leave_loop;
    "cat" Program "" now lines::cat;
    "cd" Builtin "+ P L" now control::change_folder;
    "chgrp" Program "R=recursive f" now files::change_owner;
    "chmod" Program "R=recursive f" now files::change_owner;
    "chown" Program "R=recursive f" now files::change_owner;
    "clear" Program "" now control::succeed;
    "command" Builtin "+ v" later control::command;
    "continue" Special "*" now control::leave_loop;
    "cp" Program "r=recursive R f=force p a n" now files::copy;
    "cut" Program "d:=delimiter f:=fields c:=characters b:=bytes s=only-delimited" now columns::cut;
    "dash" Program "*" later runners::shell;
    "date" Program "u=utc" later system::date;
    "declare" BashOnly "+ a x r g" now declarations::declare;
    "dig" Program "4" now network::dig;
    "dirname" Program "+" now files::dirname;
    "disown" BashOnly "+" now jobs::disown;
    "dos2unix" Program "q" now files::remove_carriage_returns;
    "echo" BuiltinAndProgram "*" now printing::echo;
    "egrep" Program GREP now grep::grep;
    "env" Program "+ u:=unset" later runners::env;
    "envsubst" Program "" now system::substitute_variables;
    "eval" Special "*" later control::eval;
    "exec" Special "+" later control::exec;
    "exit" Special "*" now control::exit;
    "export" Special "+ f" now declarations::declare;
    "expr" Program "*" now system::expr;
    "false" BuiltinAndProgram "*" now control::fail;
    "fg" Builtin "+" later jobs::foreground;
    "fgrep" Program GREP now grep::grep;
    "gawk" Program "+ F: v:" now awk::awk;
    "getent" Program "" now network::getent;
    "gosu" Program "+" later runners::run_as_user;
    "grep" Program GREP now grep::grep;
    "hash" Builtin "+ r" now control::describe;
    "head" Program "#n n:=lines c:=bytes" now lines::head;
    "host" Program "4 t:" now network::host;
    "hostname" Program "i=ip-address !I=all-ip-addresses s=short f=fqdn" now network::hostname;
    "id" Program "u g n" now system::identify;
    "ifconfig" Program "" now network::ifconfig;
    "ip" Program "+ 4 o" now network::ip;
    "kill" BuiltinAndProgram "*" later jobs::kill;
    "killall" Program "#s s: q" later jobs::signal_by_name;
    "let" NotInDash "*" now control::calculate;
    "local" Special "+ a r x" now declarations::declare;
    "ls" Program "1 A d" now files::list;
    "mapfile" BashOnly "+ t" now reading::read_lines;
    "mkdir" Program "p=parents m:=mode" now files::make_folder;
    "mktemp" Program "d=directory" now files::make_temporary;
    "mv" Program "f=force" now files::copy;
    "nc" Program "z v n 4 w:" later network::netcat;
    "nice" Program "+ n:" later runners::run_plainly;
    "nohup" Program "+" later runners::run_plainly;
    "nslookup" Program "" now network::nslookup;
    "paste" Program "s=serial d:=delimiters" now columns::paste;
    "pgrep" Program "f x" later jobs::signal_by_name;
    "pidof" Program "" later jobs::signal_by_name;
    "ping" Program "c: W: w: q 4" later network::ping;
    "pkill" Program "#s f x" later jobs::signal_by_name;
    "printenv" Program "" now system::print_variables;
    "printf" BuiltinAndProgram "+ v:" now printing::printf;
    "pwd" BuiltinAndProgram "+ P L" now control::print_folder;
    "read" Builtin "+ r a: d: u: p:" now reading::read;
    "readarray" BashOnly "+ t" now reading::read_lines;
    "readlink" Program "f" now files::resolve;
    "readonly" Special "+ a" now declarations::declare;
    "realpath" Program "" now files::resolve;
    "redis-trib.rb" Program "*" later redis_trib::redis_trib;
    "return" Special "*" now control::exit;
    "rm" Program "r=recursive R f=force" now files::remove;
    "ruby" Program "*" later redis_trib::ruby;
    "sed" Program "n=quiet=silent E=regexp-extended r e:=expression i=in-place" now sed::sed;
    "seq" Program "+ # s:=separator w=equal-width !f:=format" now lines::seq;
    "set" Special "*" now control::set;
    "setsid" Program "+" later runners::run_plainly;
    "sh" Program "*" later runners::shell;
    "shift" Special "*" now control::shift;
    "shopt" BashOnly "+ s u" now control::shopt;
    "sleep" Program "" later system::sleep;
    "sort" Program "n=numeric-sort r=reverse u=unique V=version-sort s=stable t:=field-separator k:=key" now columns::sort;
    "source" NotInDash "*" later control::source;
    "stdbuf" Program "+ o: e: i:" later runners::run_plainly;
    "su-exec" Program "+" later runners::run_as_user;
    "sudo" Program "+ E u:" later runners::run_plainly;
    "supervisord" Program "c:=configuration n=nodaemon s=silent u:=user" later supervisor::supervisord;
    "sync" Program "" now control::succeed;
    "sysctl" Program "w q" now system::sysctl;
    "tail" Program "#n n:=lines c:=bytes f=follow F q" later lines::tail;
    "tee" Program "a=append" now lines::tee;
    "test" BuiltinAndProgram "*" now conditions::test;
    "time" Program "+" later runners::run_plainly;
    "timeout" Program "+ s:=signal k:=kill-after !_=foreground" later runners::timeout;
    "tini" Program "+ g s" later runners::run_plainly;
    "tini-static" Program "+ g s" later runners::run_plainly;
    "touch" Program "" now files::touch;
    "tr" Program "+ d=delete s=squeeze-repeats c=complement" now columns::translate;
    "trap" Special "+" now jobs::trap;
    "true" BuiltinAndProgram "*" now control::succeed;
    "type" Builtin "+" now control::describe;
    "typeset" BashOnly "+ a x r g" now declarations::declare;
    "ulimit" Builtin "+ n c S H" now system::set_limit;
    "umask" Builtin "+" now system::set_limit;
    "uname" Program "s" now system::identify;
    "uniq" Program "c=count d=repeated u=unique" now lines::uniq;
    "unset" Special "+ v f" now declarations::unset;
    "wait" Builtin "+ n" later jobs::wait;
    "wc" Program "l=lines w=words c=bytes" now lines::count;
    "which" Program "+" now control::describe;
    "whoami" Program "" now system::identify;
    "xargs" Program "+ n:=max-args I: r=no-run-if-empty" later runners::xargs;
    "yes" Program "+" now lines::yes;
    "yum" Program "y q" now system::install_packages;
};
