//! Compares the model of generated projects with the output of `docker-compose config`, which needs no engine.
//!
//! `RCSIM_DOCKER_COMPOSE` names the program, `RCSIM_COMPOSE_SEEDS` a range of seeds such as `100..1100`.

mod generator;
mod view;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::{env, fs};

use rcsim_scenario::{TreeData, TreeNode};
use serde_json::{Value, json};

use self::generator::{Generated, generate};
use super::{ComposeOptions, ComposeProject, Import, Surroundings, file, loader};

/// The facts of a model, or the reason for refusing it.
type Answer = Result<BTreeSet<String>, String>;

#[test]
#[ignore = "needs Docker Compose"]
fn generated_projects_against_real_docker_compose() {
    let seeds = env::var("RCSIM_COMPOSE_SEEDS").unwrap_or_else(|_| "0..40".to_owned());
    let (first, end) = seeds.split_once("..").expect("seeds are a range");
    let seeds = first.parse::<u64>().expect("a number")..end.parse().expect("a number");
    let scratch = env::temp_dir().join(format!("rcsim-compose-{}", std::process::id()));
    let mut accepted = 0;
    let mut refused = 0;
    let mut differences = Vec::new();
    for seed in seeds {
        let project = generate(seed);
        let folder = scratch.join(format!("Seed.{seed}"));
        fs::create_dir_all(folder.join("sub")).expect("the folder can be made");
        for (path, text) in &project.files {
            fs::write(folder.join(path), text).expect("the file can be written");
        }
        let difference = match (of_docker(&project, &folder), of_rcsim(&project, &folder)) {
            (Ok(real), Ok(own)) if real != own => {
                let missing: Vec<_> = real.difference(&own).collect();
                let extra: Vec<_> = own.difference(&real).collect();
                format!("another model\n  Docker: {missing:?}\n  rcsim: {extra:?}")
            }
            (Ok(_), Err(why)) => format!("only rcsim refuses\n{why}"),
            (Err(why), Ok(_)) => format!("only Docker refuses\n  {why}"),
            (real, _) => {
                *if real.is_ok() { &mut accepted } else { &mut refused } += 1;
                fs::remove_dir_all(&folder).expect("the folder can be removed");
                continue;
            }
        };
        differences.push(format!(
            "{} with {:?}, -f {:?}: {difference}",
            folder.display(),
            project.variables,
            project.named
        ));
    }
    let score = format!("{accepted} equal, {refused} refused by both, {} different", differences.len());
    assert!(differences.is_empty() && accepted > 0, "{}\n{score}", differences.join("\n"));
    fs::remove_dir(scratch).expect("the folder is empty");
    println!("{score}");
}

fn of_docker(project: &Generated, folder: &Path) -> Answer {
    let program = env::var("RCSIM_DOCKER_COMPOSE").unwrap_or_else(|_| "docker-compose".to_owned());
    let output = Command::new(program)
        .current_dir(folder)
        .env_clear()
        .envs([("HOME", folder.into()), ("PATH", env::var_os("PATH").unwrap_or_default())])
        .envs(&project.variables)
        .args(project.named.iter().flat_map(|path| ["-f", path]))
        .args(project.profiles.iter().flat_map(|name| ["--profile", name]))
        .args(["config", "--format", "json"])
        .output()
        .expect("docker-compose is on PATH, or named by RCSIM_DOCKER_COMPOSE");
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr)
            .trim()
            .lines()
            .last()
            .unwrap_or_default()
            .to_owned());
    }
    // The output is a compose file again, with its dollar signs doubled.
    let model = serde_json::from_str(&String::from_utf8_lossy(&output.stdout).replace("$$", "$"));
    Ok(view::facts(&model.expect("the output is JSON"), &folder.to_string_lossy()))
}

fn of_rcsim(project: &Generated, folder: &Path) -> Answer {
    let surroundings = OnDisk { project, folder };
    let options = ComposeOptions { profiles: project.profiles.clone(), ..ComposeOptions::default() };
    let mut import = Import::new(&surroundings, &options);
    let root = loader::project(&ComposeProject::of_files(project.named.clone()), &mut import);
    let file = root.as_ref().and_then(|root| file::read(root, &mut import));
    let Some((root, file)) = root.zip(file) else {
        return Err(import.diagnostics.to_string());
    };
    if import.diagnostics.has_errors() {
        return Err(import.diagnostics.to_string());
    }
    let mut model = json_of(&root);
    let services = file.services.iter().map(|service| {
        let mut whole = model["services"][&service.name].clone();
        whole["command"] = json!(service.command);
        whole["entrypoint"] = json!(service.entrypoint);
        whole["environment"] = service.environment.iter().cloned().collect();
        (service.name.clone(), whole)
    });
    model["services"] = services.collect();
    model["name"] = json!(import.project_name);
    Ok(view::facts(&model, &folder.to_string_lossy()))
}

fn json_of(node: &TreeNode) -> Value {
    match &node.data {
        TreeData::Null => Value::Null,
        TreeData::Flag(flag) => json!(flag),
        TreeData::Number(text) | TreeData::Text(text) | TreeData::Bare(text) => json!(text),
        TreeData::List(elements) => elements.iter().map(json_of).collect(),
        TreeData::Object(fields) => fields.iter().map(|it| (it.key.clone(), json_of(&it.value))).collect(),
    }
}

struct OnDisk<'p> {
    project: &'p Generated,
    folder: &'p Path,
}

impl Surroundings for OnDisk<'_> {
    fn read(&self, path: &str) -> Result<String, String> {
        fs::read_to_string(self.folder.join(path)).map_err(|error| error.to_string())
    }

    fn folder(&self) -> Option<String> {
        Some(self.folder.to_string_lossy().into_owned())
    }

    fn variable(&self, name: &str) -> Option<String> {
        self.project.variables.get(name).cloned()
    }
}
