//! Situations that disturb connections or single replies, while the cluster stays whole.

use super::Written;
use super::slots::six_moves;
use crate::command_filter::ANY;
use crate::injected_replies::InjectedReply;
use crate::order::Change;
use crate::situation::Service::{Full, None as NoService, Partial, Seamless};
use crate::situation::Symptom;
use crate::situation::orders::{ALL_NODES, change, heal, kill_connections, reboot, until_whole};
use crate::situation::script::Script;

/// The links of the cluster bus count as clients, so a limit of 1 admits nobody, not even to raise it again.
pub(super) fn too_many_clients(script: &mut Script) -> Written {
    let master = script.master.clone();
    let fault = [script.configure(&master, "maxclients", "1"), kill_connections(&master)];
    script.step(Partial, format!("the master {master} has too many clients"), &fault);
    script.step(Full, format!("{master} restarts with its usual limit"), &[reboot(&master), until_whole()]);
    Ok(())
}

pub(super) fn closed(script: &mut Script, resets: bool) -> Written {
    let orders = [change(Change::KillConnections { nodes: vec![ALL_NODES.to_owned()], resets })];
    for symptom in [Symptom::IdleClose, Symptom::Usual, Symptom::Usual] {
        let says = format!("all nodes {} their connections", if resets { "reset" } else { "close" });
        script.step(Full, says, &orders).with(symptom);
    }
    Ok(())
}

/// A handshake has commands such as HELLO, CLIENT SETINFO, READONLY and SUBSCRIBE, and may end after any of them.
pub(super) fn handshake_interrupted(script: &mut Script) -> Written {
    for (after, when) in
        (0..).zip(["at once", "after one command", "after two commands", "after three commands"])
    {
        let says = format!("all nodes close their connections, and new ones {when}");
        let fault = change(Change::DropConnections { nodes: vec![ALL_NODES.to_owned()], after });
        script.step(NoService, says, &[fault, kill_connections(ALL_NODES)]);
        script.step(Full, "new connections stay open".to_owned(), &[heal()]);
    }
    Ok(())
}

pub(super) fn truncated_replies(script: &mut Script) -> Written {
    for _ in 0..4 {
        let says = "all connections break in the middle of their next reply".to_owned();
        script.step(Full, says, &[change(Change::TruncateReplies { nodes: vec![ALL_NODES.to_owned()] })]);
    }
    script.step(Full, "replies arrive whole again".to_owned(), &[heal()]);
    Ok(())
}

/// The moves make the client read redirects and maps, and the new connections the replies of its handshake.
pub(super) fn split_replies(script: &mut Script) -> Written {
    let split = change(Change::SplitReplies { nodes: vec![ALL_NODES.to_owned()] });
    script.step(Seamless, "replies begin to arrive in pieces".to_owned(), &[split]);
    six_moves(script)?;
    script.step(Full, "all nodes close their connections".to_owned(), &[kill_connections(ALL_NODES)]);
    script.step(Full, "replies arrive whole again".to_owned(), &[heal()]);
    Ok(())
}

pub(super) fn loading(script: &mut Script) -> Written {
    errors(script, "LOADING", "Redis is loading the dataset in memory")
}

pub(super) fn try_again(script: &mut Script) -> Written {
    errors(script, "TRYAGAIN", "Multiple keys request during rehashing of slot")
}

/// All nodes of the shard get the order, because the client may read from any of them.
fn errors(script: &mut Script, code: &'static str, text: &str) -> Written {
    let reply = InjectedReply::error(&format!("{code} {text}"));
    let [fault, repair] = [3, 0].map(|count| {
        let order = |node| change(Change::InjectReply { node, count, reply: reply.clone() });
        script.shard().into_iter().map(order).collect::<Vec<_>>()
    });
    let says = format!("the shard of {} replies {code} three times", script.master);
    script.step(Full, says, &fault).with(Symptom::Error(code));
    script.step(Full, "the shard replies as usual".to_owned(), &repair);
    Ok(())
}

pub(super) fn lost_reply(script: &mut Script) -> Written {
    let says = "the reply to the next write is lost".to_owned();
    let loss = change(Change::LoseReply { command: ANY.to_owned(), key: None });
    script.step(Full, says, &[loss]).with(Symptom::LostReply);
    Ok(())
}
