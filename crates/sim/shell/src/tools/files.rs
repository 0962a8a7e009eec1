//! Programs that make, copy, list and remove files. Owners and permissions are not modelled: everything is allowed.

use rcsim_protocol::SharedSort;

use crate::files::{Entry, PathKind, join_path, split_path};
use crate::interpreter::{CommandOutcome, Flow, Interpreter, locked};
use crate::limits::DEEPEST_SYNTAX;
use crate::options::Options;

/// Does something for each path; the status is 1 if it fails for one, with the cause that `act` returns.
fn for_each_path(
    shell: &Interpreter,
    options: &Options,
    paths: &[String],
    act: impl Fn(&str) -> Result<Option<&'static str>, Flow>,
) -> CommandOutcome {
    let mut status = 0;
    if paths.is_empty() && !(options.command == "rm" && options.has('f')) {
        shell.print_error(&format!("{}: missing operand\n", options.command));
        status = 1;
    }
    for path in paths {
        shell.meter().spend(64)?;
        if let Some(cause) = act(path)? {
            shell.print_error(&format!("{}: {path}: {cause}\n", options.command));
            status = 1;
        }
    }
    Ok(status)
}

const MISSING: Option<&str> = Some("No such file or directory");

pub(crate) fn make_folder(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    for_each_path(shell, options, &options.operands, |path| {
        let whole = shell.absolute(path);
        if !options.has('p') {
            return match shell.known_kind(path)? {
                PathKind::Missing if shell.is_writable(&whole) => {
                    shell.put_file(path, Entry::Folder).map(|()| None)
                }
                PathKind::Missing => Ok(MISSING),
                _ => Ok(Some("File exists")),
            };
        }
        for end in whole.match_indices('/').skip(1).map(|(end, _)| end).chain([whole.len()]) {
            shell.meter().spend(4 * end)?;
            match shell.path_kind(&whole[..end]) {
                PathKind::Folder => (),
                PathKind::File => return Ok(Some("File exists")),
                _ => shell.put_file(&whole[..end], Entry::Folder)?,
            }
        }
        Ok(if path.is_empty() { MISSING } else { None })
    })
}

pub(crate) fn touch(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    for_each_path(shell, options, &options.operands, |path| match shell.path_kind(path) {
        PathKind::File | PathKind::Folder => Ok(None),
        _ => Ok(shell.open_output(path, false)?.err().and(MISSING)),
    })
}

pub(crate) fn remove(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    for_each_path(shell, options, &options.operands, |path| {
        let kind = if options.has('f') { shell.path_kind(path) } else { shell.known_kind(path)? };
        match kind {
            PathKind::Folder if !options.has('r') && !options.has('R') => Ok(Some("Is a directory")),
            _ if shell.absolute(path) == "/" || [".", ".."].contains(&split_path(path).1) => {
                Ok(Some("refusing to remove"))
            }
            PathKind::Missing if !options.has('f') => Ok(MISSING),
            _ if path.is_empty() => Ok(None),
            _ => locked(&shell.shared.files).remove(&shell.absolute(path), shell.meter()).map(|()| None),
        }
    })
}

/// `chmod`, `chown` and `chgrp` fail only for a missing file.
pub(crate) fn change_owner(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    for_each_path(shell, options, options.operands.get(1..).unwrap_or_default(), |path| {
        let is_missing = shell.path_kind(path) == PathKind::Missing && !shell.is_usable_folder(path);
        Ok(if is_missing { MISSING } else { None })
    })
}

/// `dos2unix`
pub(crate) fn remove_carriage_returns(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    if options.operands.is_empty() {
        return shell.print(&shell.take_input().replace("\r\n", "\n")).map(|()| 0);
    }
    for_each_path(shell, options, &options.operands, |path| match shell.read_file(path)? {
        Some(text) => shell.put_file(path, Entry::Text(text.replace("\r\n", "\n"))).map(|()| None),
        None => Ok(MISSING),
    })
}

/// `cp` and `mv`
pub(crate) fn copy(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let (target, sources) = options.operands.split_last().ok_or_else(|| options.refuse(shell))?;
    let moves = options.command == "mv";
    let is_folder = shell.path_kind(target) == PathKind::Folder
        || target.ends_with('/') && shell.is_usable_folder(target);
    for_each_path(shell, options, sources, |source| {
        let name = split_path(source.trim_end_matches('/')).1;
        let to = if is_folder { join_path(target, name) } else { target.clone() };
        let whole_source = shell.absolute(source);
        let whole_target = shell.absolute(&to);
        match shell.known_kind(source)? {
            PathKind::Missing if source != "/dev/null" => return Ok(MISSING),
            _ if !is_folder && sources.len() > 1 => return Ok(Some("the target is not a directory")),
            _ if whole_source == whole_target && moves && shell.has_busybox() => return Ok(None),
            _ if whole_source == whole_target => return Ok(Some("source and target are the same file")),
            PathKind::Folder if !moves && !"rRa".chars().any(|it| options.has(it)) => {
                return Ok(Some("omitting directory"));
            }
            PathKind::Folder if whole_target.starts_with(&join_path(&whole_source, "")) => {
                return Err(options.refuse(shell));
            }
            _ => (),
        }
        let failure = copy_tree(shell, source, &to, options.has('n'), 0)?;
        if moves && failure.is_none() {
            locked(&shell.shared.files).remove(&whole_source, shell.meter())?;
        }
        Ok(failure)
    })
}

fn copy_tree(
    shell: &Interpreter,
    from: &str,
    to: &str,
    keeps: bool,
    depth: u32,
) -> Result<Option<&'static str>, Flow> {
    if depth > DEEPEST_SYNTAX {
        return Err(shell.meter().exceed(format_args!("{DEEPEST_SYNTAX} levels of folders in one copy")));
    }
    if shell.path_kind(from) != PathKind::Folder {
        let text = shell.read_file(from)?.unwrap_or_default();
        return match shell.is_writable(to) {
            true if keeps && shell.path_kind(to) == PathKind::File => Ok(None),
            true => shell.put_file(to, Entry::Text(text)).map(|()| None),
            false => Ok(Some("cannot create the target")),
        };
    }
    if shell.path_kind(to) != PathKind::Folder {
        if shell.path_kind(to) == PathKind::File || !shell.is_writable(&shell.absolute(to)) {
            return Ok(Some("cannot create the target"));
        }
        shell.put_file(to, Entry::Folder)?;
    }
    let mut failure = None;
    for name in shell.list_folder(from)? {
        failure =
            failure.or(copy_tree(shell, &join_path(from, &name), &join_path(to, &name), keeps, depth + 1)?);
    }
    Ok(failure)
}

/// `ls` for files, or for one folder.
pub(crate) fn list(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let mut paths = if options.operands.is_empty() { vec!["."] } else { options.words() };
    paths.shared_sort();
    let mut status = 0;
    for path in &paths {
        match shell.known_kind(path)? {
            PathKind::Folder if !options.has('d') && paths.len() > 1 => return Err(options.refuse(shell)),
            PathKind::Folder if !options.has('d') => {
                let names = shell.list_folder(path)?;
                names
                    .iter()
                    .filter(|name| options.has('A') || !name.starts_with('.'))
                    .try_for_each(|name| shell.print_line(name))?;
            }
            PathKind::Missing => {
                shell.report_missing_file("ls", path);
                status = if shell.has_busybox() { 1 } else { 2 };
            }
            _ => shell.print_line(path)?,
        }
    }
    Ok(status)
}

/// `mktemp`
pub(crate) fn make_temporary(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let stem = options.operands.first().map_or("/tmp/tmp.XXX", String::as_str);
    if !stem.ends_with("XXX") || options.operands.len() > 1 {
        return Err(options.refuse(shell));
    }
    let path = format!("{}{:06}", stem.trim_end_matches('X'), locked(&shell.shared.processes).new_id());
    if !shell.is_writable(&path) {
        shell.report_missing_file("mktemp", stem);
        return Ok(1);
    }
    shell.put_file(&path, if options.has('d') { Entry::Folder } else { Entry::Text(String::new()) })?;
    shell.print_line(&path).map(|()| 0)
}

/// `realpath` and `readlink -f`. There are no symbolic links.
pub(crate) fn resolve(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    if options.command == "readlink" && !options.has('f') {
        return Err(options.refuse(shell));
    }
    for_each_path(shell, options, &options.operands, |path| {
        let whole = shell.absolute(path);
        if shell.is_usable_folder(split_path(&whole).0) {
            shell.print_line(&whole).map(|()| None)
        } else {
            Ok(MISSING)
        }
    })
}

pub(crate) fn basename(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let (path, suffix) = match options.words()[..] {
        [path] => (path, ""),
        [path, suffix] => (path, suffix),
        _ => return Err(options.refuse(shell)),
    };
    let name = match path.trim_end_matches('/') {
        "" => &path[..path.len().min(1)],
        trimmed => split_path(trimmed).1,
    };
    shell.print_line(name.strip_suffix(suffix).filter(|rest| !rest.is_empty()).unwrap_or(name)).map(|()| 0)
}

pub(crate) fn dirname(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let [path] = options.words()[..] else { return Err(options.refuse(shell)) };
    let folder =
        path.trim_end_matches('/').rsplit_once('/').map_or("", |(folder, _)| folder.trim_end_matches('/'));
    let fallback = if path.starts_with('/') { "/" } else { "." };
    shell.print_line(if folder.is_empty() { fallback } else { folder }).map(|()| 0)
}
