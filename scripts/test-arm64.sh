#!/usr/bin/env bash
# Tests programs and server binaries on Linux arm64, in qemu guests without a network device. It needs Debian 12 on
# x86-64 with rustup, Python and Node.js. It installs a C cross compiler, and unpacks all else in its own folder.
#
#   scripts/test-arm64.sh                      everything
#   scripts/test-arm64.sh build                one step: install, build, expect, or boot
#   scripts/test-arm64.sh boot 16k failover    a kernel, and commands of tests/arm64/init.sh
#
# RCSIM names the x86-64 binary (default: that of `cargo build --release`), and RCSIM_ARM64 the folder (target/arm64).
set -euo pipefail
cd "$(dirname "$0")/.."

root=$PWD
rcsim=$(realpath -m "${RCSIM:-target/release/rcsim}")
place=$(realpath -m "${RCSIM_ARM64:-target/arm64}")
# The guest's /guest.
work=$place/files/guest
mkdir -p "$work/bin"

# debian SUITE ARCHITECTURE COMMAND...: an apt command on an empty system, which leaves the machine's own state alone.
debian() {
  local state=$place/apt/$1-$2
  local options=(-o "Dir::State=$state" -o Dir::State::status=/dev/null -o "Dir::Cache=$state" -o Dir::Etc::SourceParts=-
    -o "Dir::Etc::SourceList=$state/sources.list" -o "APT::Architecture=$2" -o "APT::Architectures=$2")
  if [ ! -e "$state/updated" ]; then
    mkdir -p "$state"/{lists,archives}/partial
    echo "deb [target=Packages signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian $1 main" \
      >"$state/sources.list"
    apt-get "${options[@]}" -qq --error-on=any update >&2
    touch "$state/updated"
  fi
  "$3" "${options[@]}" "${@:4}"
}

# unpack FOLDER SUITE ARCHITECTURE PACKAGES...: with their dependencies.
unpack() {
  [ ! -d "$place/$1" ] || return 0
  debian "$2" "$3" apt-get -qq install --download-only --no-install-recommends "${@:4}"
  local package
  for package in "$place/apt/$2-$3"/archives/*.deb; do dpkg -x "$package" "$place/$1.part"; done
  mv "$place/$1.part" "$place/$1"
}

# kernel NAME SUITE METAPACKAGE
kernel() {
  [ ! -e "$place/linux-$1" ] || return 0
  local package
  package=$(debian "$2" arm64 apt-cache depends "$3" | sed -n 's/.*Depends: \(linux-image-\)/\1/p')
  (cd "$place/apt" && debian "$2" arm64 apt-get -qq download "$package")
  dpkg --fsys-tarfile "$place/apt/$package"_*.deb | tar -xO --wildcards './boot/vmlinuz-*' >"$place/linux.part"
  mv "$place/linux.part" "$place/linux-$1"
}

archive() {
  (cd "$1" && find . \( -name doc -o -name man -o -name locale -o -name 'perl*' -o -name 'lto1' -o -name '*lto-dump*' \) \
    -prune -o -print | cpio --quiet -o -H newc -R 0:0)
}

install() {
  if ! hash aarch64-linux-gnu-gcc cpio 2>/dev/null; then
    local as_root=()
    [ "$(id -u)" -eq 0 ] || as_root=(sudo)
    "${as_root[@]}" apt-get update
    "${as_root[@]}" apt-get install -y --no-remove --no-install-recommends gcc-aarch64-linux-gnu libc6-dev-arm64-cross cpio
  fi
  rustup target add aarch64-unknown-linux-gnu
  unpack qemu trixie amd64 qemu-system-arm
  unpack debian bookworm arm64 bash busybox coreutils dash gcc libc6-dev nodejs python3 redis-server util-linux
  kernel 4k trixie linux-image-cloud-arm64
  kernel 16k trixie linux-image-arm64-16k
  kernel old bookworm linux-image-cloud-arm64
  archive "$place/debian" >"$place/debian.cpio"
}

# cross NAME ARGUMENTS...: gives the guest the executable that this cargo command builds.
cross() {
  local file
  file=$(CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc \
    cargo "${@:2}" --quiet --locked --target aarch64-unknown-linux-gnu --target-dir "$place/target" \
    --message-format json-render-diagnostics | sed -n 's/.*"executable":"\([^"]*\)".*/\1/p')
  aarch64-linux-gnu-strip -o "$work/bin/$1" "$file"
}

build() {
  cross driver-tests test --no-run --lib -p rcsim-processes
  cross rcsim build -p rcsim-cli --bin rcsim
  local name
  for name in probe event_loop user_program files_and_unix_sockets subprocesses tcp; do
    aarch64-linux-gnu-gcc -w -pthread -D_FILE_OFFSET_BITS=64 -o "$work/bin/$name" "tests/data/kernel/$name.c"
  done
}

# search PROGRAM...: searches on x86-64, and gives the guest the report and the saved findings. Each runtime has its own
# folder, as in the guest, because rcsim would number the findings of a second search.
search() {
  local folder=$work/x86-64/$1
  mkdir -p "$folder"
  cp tests/arm64/credit.* "$folder"
  (
    cd "$folder"
    PATH=/usr/bin:$PATH "$rcsim" test -- "$@" >report || [ $? -eq 1 ]
  )
}

expect() {
  rm -rf "$work/x86-64"
  search python3 -S credit.py
  search node credit.cjs
}

# The other end of tests/arm64/cc.sh.
compile_for_guest() {
  local words
  while read -ra words; do
    { base64 -d <<<"${words[0]}" | aarch64-linux-gnu-gcc "${words[@]:1}" -o "$place/compiled" && gzip <"$place/compiled"; } |
      base64 -w0 || true
    echo
  done
}

# boot KERNEL COMMANDS...
boot() {
  local qemu=$place/qemu/usr processor=cortex-a72
  # This one also has pointer authentication, branch protection and SVE.
  [ "$1" != 16k ] || processor=max,pauth-impdef=on,sve128=on
  cp "$root"/tests/arm64/* "$work"
  printf '%s\n' "${@:2}" >"$work/commands"
  archive "$place/files" | cat "$place/debian.cpio" - >"$place/initrd"
  rm -f "$place"/cc.{in,out}
  mkfifo "$place"/cc.{in,out}
  # It ends when qemu closes descriptor 3.
  compile_for_guest <"$place/cc.out" 1<>"$place/cc.in" &
  # With -icount the guest's clock counts instructions, so a busy machine does not set off rcsim's watchdog.
  timeout --foreground 2h "$qemu/lib64/ld-linux-x86-64.so.2" --library-path "$qemu/lib/x86_64-linux-gnu" \
    "$qemu/bin/qemu-system-aarch64" -M virt -cpu "$processor" -m 3G -nodefaults -nic none -display none -serial stdio \
    -serial "pipe:$place/cc" -icount shift=1 -no-reboot -kernel "$place/linux-$1" -initrd "$place/initrd" \
    -append 'quiet panic=-1 cryptomgr.notests mitigations=off rdinit=/guest/init.sh' </dev/null 3>"$place/cc.out" |
    tee "$place/$1.log"
  grep --quiet '^the guest has passed' "$place/$1.log"
}

if [ $# -gt 0 ]; then
  "$@"
else
  install
  build
  expect
  boot 4k short_driver_tests 'server_probe '{probe,event_loop} 'program_probe '{user_program,files_and_unix_sockets,subprocesses} \
    tcp_probe failover 'search python3 -S credit.py' 'search node credit.cjs' 'replay '{python3,node}
  boot 16k 'driver query_heap stack_of_a_hang threads_wait binary_prints' \
    'program_probe '{user_program,files_and_unix_sockets} 'replay python3'
  boot old real_counter
fi
