//! The RDB encoding of lists: a quicklist, whose nodes are listpacks as large as `list-max-listpack-size` allows.

use std::collections::VecDeque;

use super::error::{RdbError, RdbFault};
use super::reader::RdbReader;
use super::writer::RdbWriter;
use super::{opcode, ziplist};
use crate::listpack;
use crate::value::{Bytes, ListLimits, ListValue, OVERHEAD, Side};

/// The overhead per element that Redis assumes when it checks whether an element fits into a node, in bytes.
const AROUND: usize = 8;
/// An element of at least this size gets a plain node of its own.
const LARGE: usize = 1 << 30;

/// Writes a list, split into the nodes that RPUSH would have made.
pub(super) fn write(writer: &mut RdbWriter, list: &VecDeque<Bytes>) {
    let nodes = split_into_nodes(list, writer.list_limits);
    writer.length(nodes.len() as u64);
    for (container, bytes) in nodes {
        writer.length(container);
        writer.string(&bytes);
    }
}

fn split_into_nodes(list: &VecDeque<Bytes>, limits: ListLimits) -> Vec<(u64, Vec<u8>)> {
    let mut nodes = Vec::new();
    let mut body = Vec::new();
    let mut count = 0;
    let close = |body: &mut Vec<u8>, count: &mut usize, nodes: &mut Vec<_>| {
        if *count > 0 {
            nodes.push((opcode::PACKED, listpack::finish(body, *count)));
            body.clear();
            *count = 0;
        }
    };
    for element in list {
        let large = element.len() >= LARGE;
        if large || !limits.allow(count + 1, listpack::EMPTY + body.len() + element.len() + AROUND) {
            close(&mut body, &mut count, &mut nodes);
        }
        if large {
            nodes.push((opcode::PLAIN, element.to_vec()));
        } else {
            listpack::push(&mut body, element);
            count += 1;
        }
    }
    close(&mut body, &mut count, &mut nodes);
    nodes
}

/// Reads a list of this RDB type. The list may be empty, because some old servers wrote empty lists.
pub(super) fn read(reader: &mut RdbReader<'_>, kind: u8) -> Result<ListValue, RdbError> {
    if kind == opcode::LIST_ZIPLIST {
        return Ok(read_packed(reader, ziplist::elements)?.into_iter().collect());
    }
    let mut list = ListValue::default();
    for _ in 0..reader.length()? {
        let elements = match kind {
            opcode::LIST => vec![reader.string()?],
            opcode::LIST_QUICKLIST => read_packed(reader, ziplist::elements)?,
            _ => match reader.length()? {
                opcode::PLAIN => vec![reader.string()?],
                opcode::PACKED => read_packed(reader, listpack::elements)?,
                _ => return Err(reader.fault(RdbFault::Inside)),
            },
        };
        elements.into_iter().for_each(|element| list.push(Side::Right, element));
    }
    Ok(list)
}

/// Reads a string that contains a packed collection, and decodes it with `elements`. That may stop once it has more
/// elements than its second argument.
pub(super) fn read_packed(
    reader: &mut RdbReader<'_>,
    elements: impl Fn(&[u8], usize) -> Option<Vec<Bytes>>,
) -> Result<Vec<Bytes>, RdbError> {
    let bytes = reader.string()?;
    let elements = elements(&bytes, reader.most_elements()).ok_or_else(|| reader.fault(RdbFault::Inside))?;
    reader.take_room(elements.len() as u64 * OVERHEAD)?;
    Ok(elements)
}
