//! An application keeps working while a master fails over.

use std::error::Error;
use std::thread::sleep;
use std::time::Duration;

use rcsim_gateway::{Gateway, Pace, default_cluster};
use redis::cluster::{ClusterClient, ClusterConnection};
use redis::{Commands, RedisResult};

fn connect(urls: &[String]) -> RedisResult<ClusterConnection> {
    ClusterClient::builder(urls.to_vec()).retries(0).build()?.get_connection()
}

/// The code under test. Replace it with a call into your application.
fn save_order(
    client: &mut ClusterConnection,
    urls: &[String],
    status: &str,
    mut retries: u32,
) -> RedisResult<()> {
    loop {
        match client.set("order", status) {
            Err(_) if retries > 0 => retries -= 1,
            result => return result,
        }
        sleep(Duration::from_millis(50));
        // A new connection fetches the slot map again.
        if let Ok(new) = connect(urls) {
            *client = new;
        }
    }
}

fn save_during_a_failover(retries: u32) -> Result<(), Box<dyn Error>> {
    let seed = 1;
    let any_free_port = 0;
    let pace = Pace::times(1).with_machine_date();
    let cluster = Gateway::open(&default_cluster(), seed, any_free_port, pace)?.into_background()?;
    let urls = cluster.urls();
    let mut client = connect(&urls)?;
    save_order(&mut client, &urls, "new", retries)?;
    cluster.order("advance 1s")?; // the replica gets the write

    cluster.order("crash master-of:{order}")?;
    save_order(&mut client, &urls, "paid", retries).expect("it retries until a replica has taken over");

    let status: String = connect(&urls)?.get("order").expect("the cluster is up");
    assert_eq!(status, "paid");
    assert!(cluster.lost_writes()?.is_empty());
    assert_eq!(cluster.warnings()?, []); // the application met the fault, at its real length
    Ok(())
}

#[test]
#[ignore = "slow"]
fn an_order_is_saved_during_a_failover() -> Result<(), Box<dyn Error>> {
    save_during_a_failover(600)
}

#[test]
#[should_panic(expected = "it retries until")]
fn without_retries_it_is_not() {
    save_during_a_failover(0).expect("the cluster starts");
}
