/** Finds the command `rcsim` that this package brings. */

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";

import { ServerError } from "./errors.js";

/** One folder for each platform, such as `linux-x64`, filled by `build.mjs`. */
const BINARIES = join(__dirname, "..", "binaries");

/**
 * Returns the path of the command: `$RCSIM_BINARY`, else the one of this package for this platform.
 *
 * @throws ServerError if the package has none for this platform.
 */
export function findBinary(): string {
  const chosen = process.env.RCSIM_BINARY;
  if (chosen) {
    return chosen;
  }
  const platform = `${process.platform}-${process.arch}`;
  const binary = join(BINARIES, platform, process.platform === "win32" ? "rcsim.exe" : "rcsim");
  if (existsSync(binary)) {
    return binary;
  }
  const present = existsSync(BINARIES) ? readdirSync(BINARIES).join(", ") : "";
  const advice =
    "released packages have it for Linux (glibc) and macOS on x64 and arm64, and for Windows on x64; elsewhere, clone " +
    "rcsim's repository, run `cargo install --locked --path crates/cli` in it, and set RCSIM_BINARY to the installed command";
  throw new ServerError(`this package has no rcsim for ${platform}, only for ${present || "no platform at all"}; ${advice}`);
}
