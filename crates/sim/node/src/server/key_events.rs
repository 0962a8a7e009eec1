//! Publishes keyspace notifications to the subscribers of this node; they never go over the cluster bus.
//!
//! The event names come from `data/key_events`. Rules: CM-34. A notification is sent before the reply to the command
//! that caused it.

use crate::context::Context;
use crate::data::key_events::{KeyEvent, KeyNotice};
use crate::data::keyspace::{Bytes, DatabaseId};
use crate::input::ConnectionId;
use crate::server::{LowerParts, Server};

impl Server {
    /// Sends the keyspace notifications and invalidations for all key changes since the last call. `author` is the
    /// client whose command caused them.
    #[inline]
    pub(crate) fn notify_key_changes(
        &mut self,
        author: Option<ConnectionId>,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if parts.data.has_journal() {
            self.send_key_notices(author, parts, cx);
        }
    }

    #[inline(never)]
    fn send_key_notices(
        &mut self,
        author: Option<ConnectionId>,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        for notice in parts.data.take_key_notices() {
            match notice {
                KeyNotice::Key { database, key, event, is_changed } => {
                    if is_changed {
                        self.invalidate_key(&key, author, parts, cx);
                    }
                    if let Some(event) = event {
                        self.publish_keyspace_event(event, database, &key, parts, cx);
                    }
                }
                KeyNotice::Flushed => self.invalidate_all(author, parts, cx),
            }
        }
    }

    fn publish_keyspace_event(
        &mut self,
        (class, name): KeyEvent,
        database: DatabaseId,
        key: &Bytes,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let classes = self.settings.notify_keyspace_events;
        if !classes.has(class) {
            return;
        }
        if classes.has('K') {
            let channel = [format!("__keyspace@{database}__:").as_bytes(), key].concat();
            self.deliver_to_subscribers(&channel.into(), &name.as_bytes().into(), parts, cx);
        }
        if classes.has('E') {
            let channel = format!("__keyevent@{database}__:{name}").into_bytes();
            self.deliver_to_subscribers(&channel.into(), key, parts, cx);
        }
    }
}
