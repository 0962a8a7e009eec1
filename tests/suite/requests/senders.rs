//! One scenario makes an INCR count twice for a tokio host and a served client. The command's tests run it with a program.

use std::io::{Read, Write};

use rcsim::prelude::Scenario;
use rcsim_gateway::{Gateway, Pace};
use rcsim_tokio::Test;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

fn scenario() -> Scenario {
    rcsim::parse(include_str!("../../data/lost-reply.json")).unwrap()
}

#[test]
fn a_tokio_host_counts_twice() {
    let counts_twice = async || {
        let mut reply = [0; 4];
        for _ in 0..2 {
            let mut node = rcsim_tokio::net::TcpStream::connect("n1", 6379).await?;
            node.write_all(b"INCR b\r\n").await?;
            if node.read_exact(&mut reply).await.is_ok() {
                break;
            }
        }
        assert_eq!(&reply, b":2\r\n");
        Ok(())
    };
    let run = |sim: &mut rcsim_tokio::Sim| {
        sim.host("app", counts_twice);
        sim.run()
    };
    Test::from_scenario(scenario()).cases(2).check(run).unwrap();
}

#[test]
fn a_served_client_counts_twice() {
    let cluster = Gateway::open(&scenario(), 1, 0, Pace::on_demand()).unwrap().into_background().unwrap();
    let increment = |_| {
        let mut node = std::net::TcpStream::connect(cluster.addresses()[0]).unwrap();
        let mut reply = [0; 4];
        node.write_all(b"INCR b\r\n").unwrap();
        node.read_exact(&mut reply).ok().map(|()| reply)
    };
    assert_eq!((0..2).find_map(increment), Some(*b":2\r\n"));
    assert!(cluster.order("story").unwrap().contains("executed twice"));
    assert_eq!(cluster.warnings().unwrap(), []);
}
