// Makes the package complete: compiles the sources, and adds the binary for this platform and the licences.
//
//   npm run build                                        for this machine
//   npm run build -- --target aarch64-apple-darwin       for another target of rustup's
//
// RCSIM_PROFILE names the Cargo profile (default: release). RCSIM_BINARY names a binary to pack instead of
// building one; then Rust is not needed.
//
// Each run fills one folder of `binaries`, named `<platform>-<arch>` as node names them. The result is for your own use:
// a package to pass on comes from scripts/release.sh, which adds the notices of the linked crates.

import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const here = dirname(fileURLToPath(import.meta.url));
const root = join(here, "..", "..");

const PLATFORMS = { linux: "linux", darwin: "darwin", windows: "win32", freebsd: "freebsd" };
const ARCHITECTURES = { x86_64: "x64", aarch64: "arm64", i686: "ia32", armv7: "arm" };

/** The folder for a target of rustup's, such as `linux-x64` for `x86_64-unknown-linux-gnu`. */
function folderOf(target) {
  const [architecture, ...rest] = target.split("-");
  const platform = rest.find((word) => word in PLATFORMS);
  if (!platform || !(architecture in ARCHITECTURES)) {
    throw new Error(`${target} has no name in node: add it to PLATFORMS or ARCHITECTURES in build.mjs`);
  }
  return `${PLATFORMS[platform]}-${ARCHITECTURES[architecture]}`;
}

/** Builds the binary, or finds it built, and returns its path. With `--package` it would be built anew in CI. */
function buildBinary(target) {
  const profile = process.env.RCSIM_PROFILE || "release";
  const words = ["build", "--profile", profile, "--locked", "--bin", "rcsim", "--message-format", "json-render-diagnostics"];
  const options = { cwd: root, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"], maxBuffer: 1 << 28 };
  const output = execFileSync("cargo", target ? [...words, "--target", target] : words, options);
  const messages = output.trim().split("\n").map((line) => JSON.parse(line));
  return messages.find((message) => message.executable && message.target.name === "rcsim").executable;
}

/** The package has the version of the workspace. */
function checkVersion() {
  const { version } = JSON.parse(readFileSync(join(here, "package.json"), "utf8"));
  const expected = /^version = "(.*)"/m.exec(readFileSync(join(root, "Cargo.toml"), "utf8"))?.[1];
  if (version !== expected) {
    throw new Error(`packages/npm/package.json has version ${version}, Cargo.toml has ${expected}: make them equal`);
  }
}

checkVersion();
const at = process.argv.indexOf("--target");
const target = at > 0 ? process.argv[at + 1] : undefined;
const binary = process.env.RCSIM_BINARY || buildBinary(target);
const folder = join(here, "binaries", target ? folderOf(target) : `${process.platform}-${process.arch}`);
mkdirSync(folder, { recursive: true });
copyFileSync(binary, join(folder, binary.endsWith(".exe") ? "rcsim.exe" : "rcsim"));
for (const licence of ["LICENSE-MIT", "LICENSE-APACHE"]) {
  copyFileSync(join(root, licence), join(here, licence));
}
copyFileSync(join(root, "docs", "catalogue", "notices.md"), join(here, "LICENSE-NOTICES"));
rmSync(join(here, "dist"), { recursive: true, force: true });
execFileSync(process.execPath, [join(here, "node_modules", "typescript", "bin", "tsc")], { cwd: here, stdio: "inherit" });
