//! The two file formats of packet captures, and the IP and TCP headers of the packets.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::net::{IpAddr, Ipv6Addr};
use std::time::Duration;

use etherparse::{IpNumber, Ipv4Header, Ipv6Header, TcpHeader, TcpOptionElement};
use pcap_file::pcap::{PcapHeader, PcapPacket, PcapParser, PcapTsResolution, PcapWriter};
use pcap_file::pcapng::blocks::enhanced_packet::EnhancedPacketBlock;
use pcap_file::pcapng::blocks::interface_description::{
    InterfaceDescriptionBlock, InterfaceDescriptionOption, InterfaceTsResolution,
};
use pcap_file::pcapng::blocks::name_resolution::{Ipv4Record, Ipv6Record, NameResolutionBlock, Record};
use pcap_file::pcapng::blocks::section_header::{SectionHeaderBlock, SectionHeaderOption};
use pcap_file::pcapng::{PcapNgParser, PcapNgWriter};
use pcap_file::{DataLink, Endianness};

use super::tcp::{MAX_PAYLOAD, TcpPacket};
use crate::TraceFormat;

/// The maximum length of a captured packet: that of tcpdump.
const SNAPLEN: u32 = 262_144;
/// Virtual time begins in 1970, whereas any real capture is from after 2001.
const EARLIEST_REAL_TIME: Duration = Duration::from_secs(1_000_000_000);
const TIME_TO_LIVE: u8 = 64;
/// The advertised window, and its scale of 2^10: receivers in the simulation read without limit.
const WINDOW: u16 = u16::MAX;
const WINDOW_SCALE: u8 = 10;

pub(super) enum CaptureFile<W: Write> {
    Pcap(PcapWriter<W>, Vec<u8>),
    PcapNg(PcapNgWriter<W>, Vec<u8>),
}

impl<W: Write> CaptureFile<W> {
    /// Writes everything in front of the packets. Only pcapng has room for the names.
    pub(super) fn begin(
        sink: W,
        format: TraceFormat,
        names: &BTreeMap<IpAddr, Vec<String>>,
    ) -> io::Result<CaptureFile<W>> {
        if format == TraceFormat::Pcap {
            return Ok(CaptureFile::Pcap(
                PcapWriter::with_header(sink, pcap_header()).map_err(io_error)?,
                Vec::new(),
            ));
        }
        let application =
            SectionHeaderOption::UserApplication(concat!("rcsim ", env!("CARGO_PKG_VERSION")).into());
        let section = SectionHeaderBlock {
            endianness: Endianness::Little,
            options: vec![application],
            ..SectionHeaderBlock::default()
        };
        let interface = InterfaceDescriptionBlock {
            linktype: DataLink::RAW,
            snaplen: SNAPLEN,
            options: vec![
                InterfaceDescriptionOption::IfName("simulated network".into()),
                InterfaceDescriptionOption::IfTsResol(InterfaceTsResolution::NANO),
            ],
        };
        let mut writer = PcapNgWriter::with_section_header(sink, section).map_err(io_error)?;
        writer.write_pcapng_block(interface).map_err(io_error)?;
        if !names.is_empty() {
            let records = names.iter().map(|(address, names)| record(*address, names)).collect();
            writer
                .write_pcapng_block(NameResolutionBlock { records, options: Vec::new() })
                .map_err(io_error)?;
        }
        Ok(CaptureFile::PcapNg(writer, Vec::new()))
    }

    /// Writes a packet.
    pub(super) fn packet(&mut self, packet: &TcpPacket<'_>) -> io::Result<()> {
        let timestamp = Duration::from_nanos(packet.at_ns);
        match self {
            CaptureFile::Pcap(writer, buffer) => {
                encode(packet, buffer)?;
                let packet =
                    PcapPacket::new(timestamp, buffer.len() as u32, &buffer[..]).map_err(io::Error::other)?;
                writer.write_packet(&packet).map_err(io_error)?;
            }
            CaptureFile::PcapNg(writer, buffer) => {
                encode(packet, buffer)?;
                let block = EnhancedPacketBlock {
                    interface_id: 0,
                    timestamp,
                    original_len: buffer.len() as u32,
                    data: Cow::Borrowed(buffer),
                    options: Vec::new(),
                };
                writer.write_pcapng_block(block).map_err(io_error)?;
            }
        }
        Ok(())
    }

    /// Passes on what is in a buffer.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        match self {
            CaptureFile::Pcap(writer, _) => writer.flush().map_err(io_error),
            CaptureFile::PcapNg(writer, _) => writer.get_mut().flush(),
        }
    }
}

/// The format of a capture of rcsim that begins with these bytes; `None` for any other file.
pub(crate) fn format_of_own_file(beginning: &[u8]) -> Option<TraceFormat> {
    if let Ok((_, parser)) = PcapNgParser::new(beginning) {
        let is_own = parser.section().options.iter().any(
            |option| matches!(option, SectionHeaderOption::UserApplication(name) if name.starts_with("rcsim ")),
        );
        return is_own.then_some(TraceFormat::PcapNg);
    }
    // The older format does not name its writer.
    let (packets, parser) = PcapParser::new(beginning).ok()?;
    let is_virtual = parser.next_packet(packets).is_ok_and(|(_, it)| it.timestamp() < EARLIEST_REAL_TIME);
    let is_own = parser.header() == pcap_header() && (packets.is_empty() || is_virtual);
    is_own.then_some(TraceFormat::Pcap)
}

fn pcap_header() -> PcapHeader {
    PcapHeader {
        snaplen: SNAPLEN,
        datalink: DataLink::RAW,
        ts_resolution: PcapTsResolution::NanoSecond,
        endianness: Endianness::Little,
        ..PcapHeader::default()
    }
}

fn record(address: IpAddr, names: &[String]) -> Record<'_> {
    let names = names.iter().map(|name| Cow::Borrowed(name.as_str())).collect();
    match address {
        IpAddr::V4(ip_addr) => Record::Ipv4(Ipv4Record { ip_addr, names }),
        IpAddr::V6(ip_addr) => Record::Ipv6(Ipv6Record { ip_addr, names }),
    }
}

/// Puts the packet with its headers into the buffer.
///
/// It does not use etherparse's `PacketBuilder`, which has room for all IPv6 extensions and is copied in each step.
fn encode(packet: &TcpPacket<'_>, buffer: &mut Vec<u8>) -> io::Result<()> {
    let mut tcp = tcp_header(packet)?;
    let length = u16::try_from(tcp.header_len() + packet.payload.len()).map_err(io::Error::other)?;
    buffer.clear();
    let checksum = match (packet.from.ip(), packet.to.ip()) {
        (IpAddr::V4(from), IpAddr::V4(to)) => {
            let ip = Ipv4Header::new(length, TIME_TO_LIVE, IpNumber::TCP, from.octets(), to.octets());
            let ip = ip.map_err(io::Error::other)?;
            ip.write(buffer)?;
            tcp.calc_checksum_ipv4(&ip, packet.payload)
        }
        (from, to) => {
            let ip = Ipv6Header {
                payload_length: length,
                next_header: IpNumber::TCP,
                hop_limit: TIME_TO_LIVE,
                source: v6(from).octets(),
                destination: v6(to).octets(),
                ..Ipv6Header::default()
            };
            ip.write(buffer)?;
            tcp.calc_checksum_ipv6(&ip, packet.payload)
        }
    };
    tcp.checksum = checksum.map_err(io::Error::other)?;
    tcp.write(buffer)?;
    buffer.extend_from_slice(packet.payload);
    Ok(())
}

/// The TCP header of a packet, without its checksum.
fn tcp_header(packet: &TcpPacket<'_>) -> io::Result<TcpHeader> {
    let mut tcp = TcpHeader {
        ack: packet.acknowledges.is_some(),
        acknowledgment_number: packet.acknowledges.unwrap_or(0),
        syn: packet.syn,
        fin: packet.fin,
        rst: packet.reset,
        psh: !packet.payload.is_empty(),
        ..TcpHeader::new(packet.from.port(), packet.to.port(), packet.sequence, WINDOW)
    };
    if packet.syn {
        let options = [
            TcpOptionElement::MaximumSegmentSize(MAX_PAYLOAD as u16),
            TcpOptionElement::WindowScale(WINDOW_SCALE),
        ];
        tcp.set_options(&options).map_err(io::Error::other)?;
    }
    Ok(tcp)
}

/// A packet has addresses of one family; only a scenario that mixes both needs this.
fn v6(address: IpAddr) -> Ipv6Addr {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped(),
        IpAddr::V6(address) => address,
    }
}

/// The error of the file below the library's, so that the user reads `No space left on device`.
fn io_error(error: impl std::error::Error + Send + Sync + 'static) -> io::Error {
    let mut cause: Option<&(dyn std::error::Error + 'static)> = Some(&error);
    while let Some(error) = cause {
        if let Some(error) = error.downcast_ref::<io::Error>() {
            return match error.raw_os_error() {
                Some(code) => io::Error::from_raw_os_error(code),
                None => io::Error::new(error.kind(), error.to_string()),
            };
        }
        cause = error.source();
    }
    io::Error::other(error)
}

#[cfg(test)]
mod tests {
    use etherparse::PacketBuilder;

    use super::*;

    #[test]
    fn the_longest_packet_of_both_families_has_the_headers_that_the_library_builds() {
        let payload = vec![7; MAX_PAYLOAD];
        for to in ["10.0.0.2:6379", "[fd00::2]:6379"] {
            let packet = TcpPacket {
                at_ns: 0,
                from: "10.0.0.1:40000".parse().expect("an address"),
                to: to.parse().expect("an address"),
                sequence: 5,
                acknowledges: Some(9),
                syn: false,
                fin: true,
                reset: false,
                payload: &payload,
            };
            let ip = match packet.to.ip() {
                IpAddr::V4(to) => PacketBuilder::ipv4([10, 0, 0, 1], to.octets(), TIME_TO_LIVE),
                IpAddr::V6(to) => {
                    PacketBuilder::ipv6(v6(packet.from.ip()).octets(), to.octets(), TIME_TO_LIVE)
                }
            };
            let mut expected = Vec::new();
            let mut actual = Vec::new();
            ip.tcp(40000, 6379, 5, WINDOW)
                .ack(9)
                .fin()
                .psh()
                .write(&mut expected, &payload)
                .expect("it fits");
            encode(&packet, &mut actual).expect("it fits");
            assert!(actual == expected, "to {to}: {:?} is not {:?}", &actual[..60], &expected[..60]);
        }
    }
}
