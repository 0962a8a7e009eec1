//! Checks that a file can be simulated, and finds the functions that queries call.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufReader, Read, Seek};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;
use std::time::Duration;

use digest_io::IoWrapper;
use elf::endian::AnyEndian;
use elf::file::Class;
use elf::{ElfStream, abi};
use rcsim_preload::channel::{Function, Span};
use rcsim_process_api::Coverage;
use sha2::{Digest, Sha256};

use super::coverage::Counters;
use super::sanitizer::Sanitizer;
use super::{processor, system};

/// The processor time after which a process that makes no system call is ended.
const SPIN_LIMIT: Duration = Duration::from_secs(10);

type Elf<'a> = ElfStream<AnyEndian, &'a File>;

/// A dynamically linked program for this platform.
#[derive(Debug)]
pub(super) struct Executable {
    /// Processes are started from this descriptor, so a rebuild during a sweep does not change the server.
    pub(super) file: File,
    /// The address of each [`Function`], relative to the entry point.
    pub(super) functions: [i64; Function::COUNT],
    /// All functions that have a symbol, at their addresses in the file.
    pub(super) symbols: Vec<(Span, String)>,
    pub(super) counters: Counters,
    pub(super) sanitizer: Sanitizer,
    /// The value of LD_LIBRARY_PATH, which may be empty.
    pub(super) library_path: OsString,
    pub(super) spin_limit: Duration,
    pub(super) is_user_program: bool,
}

impl Executable {
    /// Returns the program and its SHA-256 hash, or the reason for refusing it.
    pub(super) fn open(path: &Path) -> Result<(Self, String), String> {
        check_mode(path)?;
        let mut file = File::open(path).map_err(|error| error.to_string())?;
        let mut beginning = [0; 2];
        if file.read_exact(&mut beginning).is_ok() && beginning == *b"#!" {
            return Err("it is a script; give the path of the server that the script starts".to_owned());
        }
        let mut elf = Elf::open_stream(&file)
            .map_err(|_| "it is not a Linux executable; give the path of redis-server or valkey-server")?;
        check_linking(&elf, &file)?;
        check_clock(&mut elf)?;
        let mut functions = find_functions(&mut elf);
        let counters = find_counters(&mut elf, &mut functions)?;
        let symbols = all_functions(&mut elf);
        let sanitizer = Sanitizer::find(symbols.clone())?;
        let library_path = std::env::var_os("LD_LIBRARY_PATH").unwrap_or_default();
        let sha256 = hash(&file).map_err(|error| error.to_string())?;
        Ok((
            Self {
                file,
                functions,
                symbols,
                counters,
                sanitizer,
                library_path,
                spin_limit: SPIN_LIMIT,
                is_user_program: false,
            },
            sha256,
        ))
    }

    /// Opens a user's program, whose symbols are not needed.
    pub(super) fn open_user_program(path: &Path) -> Result<Self, String> {
        let file = File::open(path).map_err(|error| error.to_string())?;
        let elf = Elf::open_stream(&file)
            .map_err(|_| "it is not a Linux executable; name its interpreter first")?;
        check_linking(&elf, &file)?;
        check_mode(path)?;
        Ok(Self {
            file,
            functions: [0; _],
            symbols: Vec::new(),
            counters: Counters::find(Vec::new())?,
            sanitizer: Sanitizer::find(Vec::new())?,
            library_path: OsString::new(),
            spin_limit: SPIN_LIMIT,
            is_user_program: true,
        })
    }

    /// What messages call it.
    pub(super) fn noun(&self) -> &'static str {
        if self.is_user_program { "program" } else { "server" }
    }
}

impl Drop for Executable {
    fn drop(&mut self) {
        // Nobody is left to take the error. A program that saves its own counters prints its errors too.
        if let Err(error) = self.save() {
            eprintln!("warning: {}", error.to_string().escape_debug());
        }
    }
}

/// The name of the function that contains an address of the file.
pub(super) fn function_at(symbols: &[(Span, String)], offset: i64) -> Option<&str> {
    let holds = |span: &Span| (offset.wrapping_sub(span.offset) as usize) < span.length;
    // Optimisers add endings such as `.part.0`.
    symbols.iter().find(|(span, _)| holds(span))?.1.split('.').next()
}

fn hash(mut file: &File) -> io::Result<String> {
    let mut hasher = IoWrapper(Sha256::new());
    file.rewind()?;
    io::copy(&mut BufReader::with_capacity(1 << 16, file), &mut hasher)?;
    Ok(hex::encode(hasher.0.finalize()))
}

fn check_mode(path: &Path) -> Result<(), String> {
    let metadata = path.metadata().map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => {
            "there is no such file; give the path of redis-server or valkey-server".into()
        }
        _ => error.to_string(),
    })?;
    let reason = if !metadata.is_file() {
        "it is not a file; give the path of redis-server or valkey-server"
    } else if metadata.mode() & (libc::S_ISUID | libc::S_ISGID) != 0 {
        "it is setuid or setgid, so no library can be preloaded; use a copy without that mode"
    } else if metadata.mode() & 0o111 == 0 {
        "it is not executable; run `chmod +x` on it"
    } else {
        return Ok(());
    };
    Err(reason.to_owned())
}

fn check_linking(elf: &Elf<'_>, file: &File) -> Result<(), &'static str> {
    if elf.ehdr.e_machine != processor::ELF_MACHINE || elf.ehdr.class != Class::ELF64 {
        return Err(processor::OTHER_MACHINE);
    }
    let Some(segment) = elf.segments().iter().find(|segment| segment.p_type == abi::PT_INTERP) else {
        return Err(
            "it is statically linked, so no library can be preloaded; use a dynamically linked build",
        );
    };
    let mut loader = vec![0; segment.p_filesz.min(libc::PATH_MAX as u64) as usize];
    if file.read_exact_at(&mut loader, segment.p_offset).is_ok()
        && String::from_utf8_lossy(&loader).contains("ld-musl")
    {
        return Err("it is built for musl; use a build for glibc");
    }
    Ok(())
}

/// A server whose timers run in real time would give wrong results.
fn check_clock(elf: &mut Elf<'_>) -> Result<(), String> {
    if !system::can_trap_counter()
        && let Ok(Some(&text)) = elf.section_header_by_name(".text")
        && elf.section_data(&text).is_ok_and(|(code, _)| processor::needs_counter(code))
    {
        return Err(format!(
            "it takes its time from the processor, and {}; use a newer kernel, or a build without the processor clock",
            processor::REAL_COUNTER
        ));
    }
    Ok(())
}

fn find_functions(elf: &mut Elf<'_>) -> [i64; Function::COUNT] {
    let mut offsets = [0; Function::COUNT];
    let entry_point = elf.ehdr.e_entry;
    let Ok(Some((symbols, names))) = elf.dynamic_symbol_table() else { return offsets };
    for symbol in symbols.iter().filter(|it| it.st_symtype() == abi::STT_FUNC && !it.is_undefined()) {
        let name = names.get(symbol.st_name as usize).unwrap_or_default();
        if let Some(function) = Function::named(name) {
            offsets[function as usize] = symbol.st_value.wrapping_sub(entry_point) as i64;
        }
    }
    offsets
}

/// Every function that the program has or imports, at its address in the file.
fn all_functions(elf: &mut Elf<'_>) -> Vec<(Span, String)> {
    let is_stripped = !matches!(elf.symbol_table(), Ok(Some(_)));
    let table = if is_stripped { elf.dynamic_symbol_table() } else { elf.symbol_table() };
    let Ok(Some((symbols, names))) = table else { return Vec::new() };
    let functions = symbols.iter().filter(|it| it.st_symtype() == abi::STT_FUNC).map(|symbol| {
        let name = names.get(symbol.st_name as usize).unwrap_or_default();
        (Span { offset: symbol.st_value as i64, length: symbol.st_size as usize }, name.to_owned())
    });
    functions.collect()
}

/// Finds the counters of a build with `--coverage`, and the functions that it needs. None of them is exported.
fn find_counters(
    elf: &mut Elf<'_>,
    functions: &mut [i64; Function::COUNT],
) -> Result<Counters, &'static str> {
    let entry_point = elf.ehdr.e_entry;
    let Ok(Some((symbols, names))) = elf.symbol_table() else { return Counters::find(Vec::new()) };
    let mut variables = Vec::new();
    for symbol in symbols.iter().filter(|it| !it.is_undefined()) {
        let name = names.get(symbol.st_name as usize).unwrap_or_default();
        let offset = symbol.st_value.wrapping_sub(entry_point) as i64;
        match (symbol.st_symtype(), Function::named(name)) {
            (abi::STT_OBJECT, _) => variables.push((Span { offset, length: symbol.st_size as usize }, name)),
            (abi::STT_FUNC, Some(function @ (Function::RegisterCounters | Function::Main))) => {
                functions[function as usize] = offset;
            }
            _ => {}
        }
    }
    let counters = Counters::find(variables)?;
    // Saving would otherwise run the whole program outside the simulation.
    if counters.exist() && functions[Function::Main as usize] == 0 {
        return Err("it has coverage counters, but no symbol `main`; use a build that is not stripped");
    }
    Ok(counters)
}
