/** Finds the command `rcsim` that this package brings. */

import { closeSync, existsSync, openSync, readSync, readdirSync } from "node:fs";
import { join } from "node:path";

import { ServerError } from "./errors.js";

/** One folder for each platform, such as `linux-x64`, filled by `build.mjs`. */
const BINARIES = join(__dirname, "..", "binaries");

const ADVICE =
  "released packages have it for Linux (glibc) and macOS on x64 and arm64, and for Windows on x64; elsewhere, clone " +
  "rcsim's repository, run `cargo install --locked --path crates/cli` in it, and set RCSIM_BINARY to the installed command";

/** The first bytes of a 64-bit, little-endian ELF file. */
const ELF_START = "\x7fELF\x02\x01";
/** The type of the program header that names the loader. */
const PT_INTERP = 3;

/**
 * Returns the path of the command: `$RCSIM_BINARY`, else the one of this package for this platform.
 *
 * @throws ServerError if the package has none for this platform, or one for another C library.
 */
export function findBinary(): string {
  const chosen = process.env.RCSIM_BINARY;
  if (chosen) {
    return chosen;
  }
  const platform = `${process.platform}-${process.arch}`;
  const binary = join(BINARIES, platform, process.platform === "win32" ? "rcsim.exe" : "rcsim");
  if (!existsSync(binary)) {
    const present = existsSync(BINARIES) ? readdirSync(BINARIES).join(", ") : "";
    throw new ServerError(`this package has no rcsim for ${platform}, only for ${present || "no platform at all"}; ${ADVICE}`);
  }
  // Without its loader, Linux would only report that the binary itself does not exist.
  const loader = loaderOf(binary);
  if (loader !== undefined && !existsSync(loader)) {
    throw new ServerError(
      `the rcsim of this package cannot start, because it needs ${loader}; this system has another C library, such as ` +
        `musl on Alpine; ${ADVICE}`,
    );
  }
  return binary;
}

/** Returns the dynamic loader that a Linux executable needs, or undefined for a static one and any other file. */
function loaderOf(path: string): string | undefined {
  let file: number | undefined;
  try {
    file = openSync(path, "r");
    const header = bytesAt(file, 0, 64);
    if (header.toString("latin1", 0, ELF_START.length) !== ELF_START) {
      return undefined;
    }
    const tableOffset = Number(header.readBigUInt64LE(32));
    const entryLength = header.readUInt16LE(54);
    const entryCount = header.readUInt16LE(56);
    for (let index = 0; index < entryCount; index++) {
      const entry = bytesAt(file, tableOffset + index * entryLength, entryLength);
      if (entry.readUInt32LE(0) === PT_INTERP) {
        const name = bytesAt(file, Number(entry.readBigUInt64LE(8)), Number(entry.readBigUInt64LE(32)));
        return name.toString().split("\0")[0];
      }
    }
    return undefined;
  } catch {
    // A file that cannot be read may still start, and otherwise that attempt reports the cause.
    return undefined;
  } finally {
    if (file !== undefined) {
      closeSync(file);
    }
  }
}

function bytesAt(file: number, offset: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  return bytes.subarray(0, readSync(file, bytes, 0, length, offset));
}
