//! Tests of projects with more than the cluster: other services, built images, and conditions on the user's machine.

use super::{
    CONFIRMED, CREATE, CREATE_HERE, SERVER, accepted, assert_forms, assert_noted, assert_refused, import,
    run_json, scripted, three,
};

#[test]
fn a_script_may_ask_servers_outside_the_cluster() {
    let node = "{image: 'redis:7.4', command: --cluster-enabled yes}";
    let by_address =
        "redis-cli --cluster create $(for n in d e f; do getent hosts $n | awk '{print $1 \":6379\"}'; done)";
    let script = format!(
        "set -e\nuntil redis-cli -u redis://cache:6379 ping; do sleep 1; done\nredis-cli -h db -p 5432 ping\n\
         {by_address} --cluster-yes\nredis-cli -u redis://a ping\n{CREATE}"
    );
    let others = format!(
        "  d: {node}\n  e: {node}\n  f: {node}\n  cache: {{image: redis:8.6}}\n  db: {{image: postgres}}\n{}",
        scripted("init", "redis:7.4", &script)
    );
    let text = three("redis:7.4", "", "", &others);
    assert_eq!(assert_forms(&text, &[]).nodes.len(), 3);
    assert_noted(&text, &[], "cache:6379 db:5432, outside this cluster");
}

#[test]
fn an_error_counts_only_if_the_chosen_cluster_needs_its_service() {
    let broken = "{image: 'redis:7.4', command: --cluster-enabled yes --no-such-setting 1}";
    let others = format!(
        "  d: {broken}\n  e: {broken}\n  f: {broken}\n{}{}{}",
        scripted("init", "redis:7.4", CREATE),
        scripted("second", "redis:7.4", "redis-cli --cluster create d:6379 e:6379 f:6379 --cluster-yes"),
        scripted("seed", "redis:7.4", "redis-cli -h a cluster info && seed-data"),
    );
    let text = three("redis:7.4", "", "", &others);
    assert_forms(&text, &[]);
    assert_noted(&text, &[], "the service seed is left out");
    assert!(import(&text, &[], Some("e")).is_err_and(|said| said.contains("no-such-setting")));
    assert_refused(
        &text.replace("&& seed-data", "&& seed-data && redis-cli --cluster reshard a:6379"),
        "seed-data",
    );
}

#[test]
fn a_creator_that_is_not_understood_is_not_taken_for_none() {
    let text = three("redis:7.4", "", "", "  cluster-init: {image: python, command: python /make.py}\n");
    assert_refused(&text, "cannot tell whether a cluster is created");
    let hook = format!("post_start: [{{command: '{CREATE}'}}]");
    assert_refused(&three("redis:7.4", "", &hook, ""), "post_start");
}

#[test]
fn an_unknown_program_matters_only_if_it_is_called() {
    let file =
        |end: &str| three("redis:7.4", "", "", &scripted("init", "redis:7.4", &format!("{CREATE} {end}")));
    assert_forms(&file("|| page-the-admin"), &[]);
    assert_refused(&file("&& page-the-admin"), "\"page-the-admin\" is not simulated");
}

#[test]
fn a_line_of_arguments_is_a_command_that_is_not_found() {
    let file = |script: &str| three("redis:7.4", "", "", &scripted("init", "redis:7.4", script));
    assert_refused(&file(&CREATE.replace(" a:", "\na:")), "the command ends before \"a:6379\"");
    assert_noted(
        &file(&format!("{CREATE}\n--cluster-replicas 1")),
        &[],
        "takes \"--cluster-replicas\" for a program",
    );
}

#[test]
fn line_ends_of_windows_fail_as_in_a_real_shell() {
    let file = |command: &str| {
        let creator =
            format!("  init: {{image: 'redis:7.4', command: {command}, volumes: ['./x.sh:/x.sh']}}\n");
        three("redis:7.4", "", "", &creator)
    };
    let harmless = format!("#!/bin/sh\r\necho creating\r\n{CREATE}");
    assert_forms(&file("sh /x.sh"), &[("x.sh", &harmless)]);
    let looping = format!("for n in a b; do\r\necho $n\r\ndone\r\n{CREATE}");
    for (command, script, reason) in [("/x.sh", &harmless, "#! line"), ("sh /x.sh", &looping, "syntax error")]
    {
        let said = import(&file(command), &[("x.sh", script)], None).expect_err(script);
        assert!(said.contains(reason), "{said}");
    }
}

#[test]
fn supervisord_starts_servers_and_their_creator() {
    let server = |port| format!("[program:n{port}]\ncommand={}\n", SERVER.replace("$p", port));
    let conf = format!(
        "[supervisord]\nnodaemon=true ; stays\n[program:create]\ncommand=sh -c 'sleep 2 && {CREATE_HERE}'\n\
         [program:idle]\ncommand=nginx\nautostart=false\n{}",
        ["7001", "7002", "7003"].map(server).concat()
    );
    let dockerfile = "FROM valkey/valkey:8.1\nRUN apt-get install -y supervisor\nCOPY s.conf /etc/supervisor/conf.d/\n\
                      CMD [\"/usr/bin/supervisord\"]\n";
    let summary =
        assert_forms("services: {box: {build: .}}", &[("Dockerfile", dockerfile), ("s.conf", &conf)]);
    assert_eq!(summary.nodes.len(), 3);
}

#[test]
fn a_script_finds_its_address_with_ip_or_ifconfig() {
    for command in [
        "/sbin/ip -4 addr show eth0 | awk '/inet /{print $2}' | cut -d/ -f1",
        "ifconfig eth0 | grep 'inet addr' | cut -d: -f2 | cut -d' ' -f1",
    ] {
        let script = format!("exec redis-server --cluster-enabled yes --cluster-announce-ip $({command})");
        let text = format!("services:\n{}", scripted("a", "redis:7.4-alpine", &script));
        assert!(accepted(&text, &[]).scenario.to_json().contains("\"cluster-announce-ip\": \"172.18.0.2\""));
    }
}

#[test]
fn a_dockerfile_may_have_a_target_and_here_documents() {
    let dockerfile = "FROM redis:7.4 AS node\nCOPY <<END /conf/r.conf\n# first\ncluster-enabled yes\nEND\n\
                      RUN <<END\necho 'port 7000' >> /conf/r.conf\nEND\nCMD [\"/conf/r.conf\"]\nFROM nginx\n";
    let imported = accepted("services: {a: {build: {target: node}}}", &[("Dockerfile", dockerfile)]);
    assert!(imported.scenario.to_json().contains("7000"));
    let inline =
        r#"services: {a: {build: {dockerfile_inline: "FROM redis:8.6"}, command: --cluster-enabled yes}}"#;
    assert_eq!(accepted(inline, &[]).scenario.node_names(), ["a"]);
}

#[test]
fn modules_and_acl_files_are_checked() {
    let module = "--loadmodule /opt/redis-stack/lib/rejson.so";
    assert_noted(&three("redis/redis-stack:7.4.0-v1", module, "", ""), &[], "is assumed to load");
    assert_refused(&three("redis:7.4", module, "", ""), "has no module");
    let file = |login: &str| {
        let creator = scripted("init", "redis:7.4", &format!("{CREATE} {login}"));
        three("redis:7.4", "--aclfile /u.acl", "volumes: ['./u.acl:/u.acl']", &creator)
    };
    let users = [("u.acl", "user default off\nuser admin on >secret ~* &* +@all\n")];
    assert_forms(&file("--user admin -a secret"), &users);
    assert!(!run_json(&accepted(&file(""), &users).scenario.to_json()).ending.has_served);
}

#[test]
fn assumptions_about_the_machine_are_noted_and_mistakes_for_docker_are_errors() {
    let single = |address: &str| {
        format!(
            "services: {{a: {{image: redis:8.6, ports: ['6379:6379', '16379:16379'], \
             command: --cluster-enabled yes --cluster-announce-ip {address}}}}}"
        )
    };
    assert!(
        accepted(&single("192.0.2.7"), &[]).conditions[0]
            .starts_with("192.0.2.7 is assumed to be an address of your machine")
    );
    assert_noted(&single("host.docker.internal"), &[], "on Linux it does not");
    let created = |address: &str| {
        single(address).replace(
            "services: {",
            "services: {init: {image: redis:8.6, command: redis-cli -h a cluster addslots 1}, ",
        )
    };
    assert_noted(&created("192.168.7.7"), &[], "192.168.7.7 is assumed");
    assert!(accepted(&created("172.17.0.1"), &[]).conditions.is_empty());
    assert_noted(&three("redis:7.4", "", "", &scripted("init", "redis:7.4", CREATE)), &[], "does not wait");
    assert_refused(&three("redis:${TAG}", "", "", ""), "invalid reference format");
    assert_refused(
        &three("redis", "", "networks: {default: {ipv4_address: 172.18.0.9}}", ""),
        "with a subnet",
    );
    assert_refused(&single("a").replace("image:", "scale: 2, image:"), "only one container");
    assert_refused(&three("example/redis-node", "--include /etc/own.conf", "", ""), "does not know the file");
}

#[test]
fn an_image_is_built_once_for_all_services_that_name_it_unless_the_build_fails() {
    let text = "services: {a: {build: ., image: own}, b: {image: 'own:latest'}}";
    let files = [("Dockerfile", "FROM redis:8.6\nCMD [\"--cluster-enabled\", \"yes\"]\n")];
    assert_eq!(accepted(text, &files).scenario.node_names(), ["a", "b"]);
    for (dockerfile, reason) in [
        ("FROM valkey/valkey\nRUN chown -R redis:redis /data", "no user redis"),
        ("FROM redis:8.6\nCOPY r.conf /", "COPY does not find r.conf"),
    ] {
        let said = import(text, &[("Dockerfile", dockerfile)], None).expect_err(dockerfile);
        assert!(said.contains(reason), "{said}");
    }
    let siblings = "services: {n1: {image: redis:8.6, command: --cluster-enabled yes}, n2: {image: own}}";
    assert_refused(siblings, "cannot tell whether \"n2\" is a node");
}

#[test]
fn an_unknown_image_with_only_the_variables_of_grokzen_is_taken_for_a_fork() {
    let file = |more: &str| {
        format!(
            "services: {{a: {{image: example/valkey-cluster, ports: ['8000-8005:8000-8005'], environment: [INITIAL_PORT=8000, {more}]}}}}"
        )
    };
    assert_refused(&file(""), "rest on a guess");
    assert_noted(&file(""), CONFIRMED, "assumed to be a fork of mix3/valkey-cluster");
    assert_refused(&file("PASSWORD=x"), "cannot tell");
    accepted(&file("").replace("services: {", "services: {first: {image: grokzen/redis-cluster}, "), &[]);
    assert_refused(&file("").replace("8005", "8002"), "cannot tell");
}

#[test]
fn keys_that_the_docker_engine_refuses_are_errors() {
    assert_refused(&three("redis", "", "sysctls: [vm.overcommit_memory=1]", ""), "belongs to the machine");
    let shared = "  d: {image: redis:8.6, command: --port 7 --cluster-enabled yes, network_mode: 'service:a', ports: ['7:7']}\n";
    assert_refused(&three("redis", "", "", shared), "conflicts with the network of another container");
    let file = |subnet: &str, address: &str| {
        format!(
            "services: {{a: {{image: redis:8.6, command: --cluster-enabled yes, networks: {{n: {{ipv4_address: {address}}}}}}}}}\n\
             networks: {{n: {{ipam: {{config: [{{subnet: {subnet}}}]}}}}}}"
        )
    };
    assert_refused(&file("10.1.0.0/24", "10.1.0.1"), "is the gateway");
    assert_noted(&file("10.1.0.0/8", "10.1.0.5"), &[], "write 10.0.0.0/8");
}

#[test]
fn a_creator_does_not_hide_a_stale_nodes_conf_or_the_protected_mode() {
    let creator = scripted("init", "redis:7.4", CREATE);
    let text = three("redis:7.4", "", "", &creator).replacen(", }", ", volumes: ['./a:/data']}", 1);
    let stale = format!(
        "{:040} :0@0 myself,master - 0 0 0 connected\n{:040} 172.30.0.9:6379@16379 master - 0 0 1 connected 0-16383\n",
        1, 2
    );
    for (file, cause) in [(&*stale, "starts from the /data/nodes.conf"), ("damaged\n", "corrupt cluster")] {
        let refused = import(&text, &[("a/nodes.conf", file)], None);
        assert!(refused.is_err_and(|said| said.contains(cause)), "{file}");
    }
    assert_refused(&three("redis/redis-stack-server", "", "", &creator), "protected mode");
}

#[test]
fn a_shell_at_an_open_input_keeps_its_container_alive() {
    let script = "valkey-server --cluster-enabled yes --daemonize yes\nsleep 1\nvalkey-cli cluster addslotsrange 0 16383\n/bin/bash";
    let text = format!("services:\n{}", scripted("box", "valkey/valkey:8.1", script));
    assert_refused(&text, "takes its servers with it");
    assert_forms(&(text + "    tty: true\n"), &[]);
}

#[test]
fn a_server_that_is_built_from_source_has_the_version_of_its_archive() {
    let dockerfile = "FROM debian\nARG V=7.2.4\nRUN wget https://example.org/redis-$V.tar.gz && make install\n\
                      CMD redis-server --cluster-enabled yes";
    let imported = accepted("services: {a: {build: .}}", &[("Dockerfile", dockerfile)]);
    assert_eq!(imported.scenario.cluster.version.name(), "redis-7.2");
}

#[test]
fn the_cluster_of_mounted_nodes_files_is_built_again() {
    let [a, b, c] = ["a", "b", "c"].map(|digit| digit.repeat(40));
    let rows = [
        format!("{a} 127.0.0.1:7001@17001 master - 0 0 1 connected 0-99 101-16383"),
        format!("{b} 127.0.0.1:7002@17002 master - 0 0 2 connected 100"),
        format!("{c} 127.0.0.1:7003@17003 slave {b} 0 0 2 connected"),
    ];
    let texts = [0, 1, 2].map(|own| {
        let mut rows = rows.clone();
        rows[own] = rows[own].replace(" master", " myself,master").replace(" slave", " myself,slave");
        rows.join("\n")
    });
    let files = [("d/7001.conf", &*texts[0]), ("d/7002.conf", &*texts[1]), ("d/7003.conf", &*texts[2])];
    let script = format!("for p in 7001 7002 7003; do\n{SERVER} &\ndone\nwait");
    let text =
        format!("services:\n{}    volumes: ['./d:/data']\n", scripted("box", "valkey/valkey:8.1", &script));
    assert_forms(&text, &files);
    assert!(
        accepted(&text, &files)
            .scenario
            .to_json()
            .contains("-p 7003 CLUSTER REPLICATE $(redis-cli -h 127.0.0.1 -p 7002")
    );
    assert!(import(&text, &files[..2], None).is_err_and(|said| said.contains("starts from")));
    let commented = format!("# by hand\n{}", texts[1]);
    let damaged = import(&text, &[files[0], ("d/7002.conf", &commented), files[2]], None);
    assert!(damaged.is_err_and(|said| said.contains("7002.conf: corrupt cluster config file, line 1")));
}

#[test]
fn the_latest_tag_of_an_ended_image_is_its_last_release() {
    let variables = "environment: [ALLOW_EMPTY_PASSWORD=yes, VALKEY_NODES=a]";
    for (image, version) in
        [("bitnamilegacy/valkey-cluster", "valkey-8.1"), ("grokzen/redis-cluster", "redis-7.4")]
    {
        let imported = accepted(&format!("services: {{a: {{image: {image}, {variables}}}}}"), &[]);
        assert_eq!(imported.scenario.cluster.version.name(), version);
    }
}

#[test]
fn a_build_that_has_only_become_outdated_runs_with_a_condition() {
    for (steps, reason) in [
        ("FROM redis:3.2\nRUN apt-get update && apt-get install -y ruby", "moved to the archive"),
        ("FROM redis:6.0.7\nRUN apt-get update && apt-get install -y curl", "moved to the archive"),
        ("FROM centos:7\nRUN yum install -y redis", "mirrors of centos:7 are gone"),
        ("FROM alpine:3.7\nRUN gem install redis", "needs Ruby 2.6"),
    ] {
        let dockerfile = format!("{steps}\nCMD redis-server --cluster-enabled yes");
        let conditions = accepted("services: {a: {build: .}}", &[("Dockerfile", &dockerfile)]).conditions;
        assert!(conditions.iter().any(|it| it.contains(reason)), "{steps}: {conditions:?}");
    }
}
