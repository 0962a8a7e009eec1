//! Situations that disturb connections or single replies, while the cluster stays whole.

use super::Written;
use super::slots::six_moves;
use crate::situation::Service::{Full, None as NoService, Partial, Seamless};
use crate::situation::Symptom;
use crate::situation::script::Script;

/// The links of the cluster bus count as clients, so a limit of 1 admits nobody, not even to raise it again.
pub(super) fn too_many_clients(script: &mut Script) -> Written {
    let (master, whole) = (script.master.clone(), script.until_whole());
    let fault = format!("{}\nkill-connections {master}", script.configure(&master, "maxclients", "1"));
    script.step(Partial, format!("the master {master} has too many clients"), fault);
    script.step(Full, format!("{master} restarts with its usual limit"), format!("reboot {master}\n{whole}"));
    Ok(())
}

pub(super) fn closed(script: &mut Script, verb: &str, option: &str) -> Written {
    for symptom in [Symptom::IdleClose, Symptom::Usual, Symptom::Usual] {
        let says = format!("all nodes {verb} their connections");
        script.step(Full, says, format!("kill-connections all{option}")).with(symptom);
    }
    Ok(())
}

/// A handshake has commands such as HELLO, CLIENT SETINFO, READONLY and SUBSCRIBE, and may end after any of them.
pub(super) fn handshake_interrupted(script: &mut Script) -> Written {
    for (commands, when) in
        ["at once", "after one command", "after two commands", "after three commands"].iter().enumerate()
    {
        let says = format!("all nodes close their connections, and new ones {when}");
        script.step(NoService, says, format!("drop-connections all {commands}\nkill-connections all"));
        script.step(Full, "new connections stay open".to_owned(), "heal".to_owned());
    }
    Ok(())
}

pub(super) fn truncated_replies(script: &mut Script) -> Written {
    for _ in 0..4 {
        let says = "all connections break in the middle of their next reply".to_owned();
        script.step(Full, says, "truncate-replies all".to_owned());
    }
    script.step(Full, "replies arrive whole again".to_owned(), "heal".to_owned());
    Ok(())
}

/// The moves make the client read redirects and maps, and the new connections the replies of its handshake.
pub(super) fn split_replies(script: &mut Script) -> Written {
    script.step(Seamless, "replies begin to arrive in pieces".to_owned(), "split-replies all".to_owned());
    six_moves(script)?;
    script.step(Full, "all nodes close their connections".to_owned(), "kill-connections all".to_owned());
    script.step(Full, "replies arrive whole again".to_owned(), "heal".to_owned());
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
    let orders = |count: u32| {
        let order = |node| format!("inject-reply {node} {count} -{code} {text}");
        script.shard().split(' ').map(order).collect::<Vec<_>>().join("\n")
    };
    let (fault, repair) = (orders(3), orders(0));
    let says = format!("the shard of {} replies {code} three times", script.master);
    script.step(Full, says, fault).with(Symptom::Error(code));
    script.step(Full, "the shard replies as usual".to_owned(), repair);
    Ok(())
}

pub(super) fn lost_reply(script: &mut Script) -> Written {
    let says = "the reply to the next write is lost".to_owned();
    script.step(Full, says, "lose-reply *".to_owned()).with(Symptom::LostReply);
    Ok(())
}
