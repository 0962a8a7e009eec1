//! Asks the real esbuild to compile something. It is linked statically, so it cannot run inside the simulation.
//!
//! A real service would answer in the order in which its threads finish, and could not be forked with its program. So each
//! *job* gets a process of its own, and its result depends only on the job. `kernel/user_program/esbuild.cjs` makes the
//! jobs, and sees to it that none writes a file.
//!
//! A build with plugins asks its caller questions. A job has the answers that are known so far. If esbuild asks anything
//! else, it gets a refusal, and the result is the sorted list of those questions. The next job has their answers too.
//!
//! Jobs and results are lists of parts, each of which follows its length, as a packet of esbuild does.
//!
//! | List | Parts |
//! |---|---|
//! | a job | the option `--service=…`, the working directory, the request, the refusal, and each question with its answer |
//! | a result | `response` and the response, `questions` and the questions, or `error` and a message |

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::io::{self, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};

use xxhash_rust::xxh3::xxh3_128;

use super::machine_files::lock;

/// The executable, and a hash of the job.
type JobKey = (String, u128);

/// The results so far. Each run of a search has the same jobs.
#[derive(Default)]
pub(super) struct Esbuild {
    results: Mutex<BTreeMap<JobKey, Arc<Vec<u8>>>>,
}

impl Esbuild {
    pub(super) fn result_of(&self, executable: &str, job: &[u8]) -> Arc<Vec<u8>> {
        let key = (executable.to_owned(), xxh3_128(job));
        if let Some(known) = lock(&self.results).get(&key) {
            return Arc::clone(known);
        }
        match run(executable, job) {
            Ok(parts) => Arc::clone(lock(&self.results).entry(key).or_insert(Arc::new(joined(&parts)))),
            Err(error) => {
                let message = format!("{executable} has failed outside the simulation: {error}");
                Arc::new(joined(&[b"error".to_vec(), message.into_bytes()]))
            }
        }
    }
}

fn run(executable: &str, mut job: &[u8]) -> io::Result<Vec<Vec<u8>>> {
    let parts = Vec::from_iter(std::iter::from_fn(|| read_part(&mut job).ok()));
    let [option, directory, request, refusal, answers @ ..] = &parts[..] else {
        return Err(io::ErrorKind::InvalidInput.into());
    };
    let answers = BTreeMap::from_iter(
        answers.as_chunks().0.iter().map(|[question, answer]| (&question[..], &answer[..])),
    );
    // The directory may exist only inside the simulation, and then no real file is relative to it.
    let directory = std::path::Path::new(OsStr::from_bytes(directory));
    let mut child = Command::new(executable)
        .arg(OsStr::from_bytes(option))
        .current_dir(directory.ancestors().find(|it| it.is_dir()).unwrap_or(directory))
        .env_clear()
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()?;
    let mut input = child.stdin.take().expect("it is piped");
    let mut output = child.stdout.take().expect("it is piped");
    let result =
        converse(&mut input, &mut output, request, &|question| answers.get(question).copied(), refusal);
    child.kill()?;
    child.wait()?;
    result
}

fn converse<'a>(
    input: &mut dyn Write,
    output: &mut dyn Read,
    request: &[u8],
    answer_to: &dyn Fn(&[u8]) -> Option<&'a [u8]>,
    refusal: &'a [u8],
) -> io::Result<Vec<Vec<u8>>> {
    // A packet begins with its number, whose lowest bit marks a response.
    let mut send =
        |number: u32, value: &[u8]| input.write_all(&joined(&[[&number.to_le_bytes(), value].concat()]));
    let _version = read_part(output)?;
    send(0, request)?;
    let mut questions = BTreeSet::new();
    loop {
        let packet = read_part(output)?;
        let (number, value) = packet.split_first_chunk().ok_or(io::ErrorKind::InvalidData)?;
        let number = u32::from_le_bytes(*number);
        if number & 1 == 1 {
            return Ok(match questions.is_empty() {
                true => vec![b"response".to_vec(), value.to_vec()],
                false => [b"questions".to_vec()].into_iter().chain(questions).collect(),
            });
        }
        let answer = answer_to(value);
        if answer.is_none() {
            questions.insert(value.to_vec());
        }
        send(number | 1, answer.unwrap_or(refusal))?;
    }
}

fn read_part(source: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    source.read_exact(&mut length)?;
    let mut part = vec![0; u32::from_le_bytes(length) as usize];
    source.read_exact(&mut part)?;
    Ok(part)
}

fn joined(parts: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for part in parts {
        bytes.extend((part.len() as u32).to_le_bytes());
        bytes.extend(part);
    }
    bytes
}
