#!/usr/bin/env bash
# Builds the Python package, and tests it as users get it: installed in an empty environment outside of the checkout.
#
#   scripts/python-package.sh           the wheel is then in target/wheels
#   scripts/python-package.sh -k time   the words go to pytest
#
# RCSIM_PROFILE names the Cargo profile (default: dist).
# RCSIM_BINARY names a binary to pack instead of building one.
set -euo pipefail
cd "$(dirname "$0")/.."

root=$PWD
profile=${RCSIM_PROFILE:-dist}
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
python3 -m venv "$place/tools"
python3 -m venv "$place/user"
export PATH="$place/tools/bin:$PATH" PIP_DISABLE_PIP_VERSION_CHECK=1
export CARGO_TARGET_DIR="$root/target"
# The tests depend on how these shrink and retry.
libraries=(hypothesis==6.179.0 redis==8.2.1 valkey==6.2.0)
pip install --quiet --no-compile 'maturin==1.*' 'mypy==2.*' 'ruff==0.17.*' wheel pytest "${libraries[@]}" valkey-glide

# maturin has no option for this, so it writes only the metadata.
pack_with_binary() {
  local metadata
  metadata=$(maturin pep517 write-dist-info --metadata-directory "$place/wheel" | tail -n 1)
  cp -r src/rcsim "$place/wheel"
  install -D "$RCSIM_BINARY" "$place/wheel/${metadata%.dist-info}.data/scripts/rcsim"
  wheel pack --dest-dir "$root/target/wheels" "$place/wheel"
}

cd packages/python
# The linter reads every Python file of the repository.
mapfile -t python_files < <(git ls-files --cached --others --exclude-standard ':/*.py')
ruff check --config pyproject.toml "${python_files[@]}"
ruff format --config pyproject.toml --check . "${python_files[@]}"
mypy
mypy ../../scripts/{client-suites,redis-suite} \
  ../../scripts/{build_site,bugs-of-binaries,reader_cost,publish-crates,planted-bugs,measure-bulk,measure-link-memory,measure-programs,measure-search,measure-trust}.py
mypy ../../scripts/doctor-incidents
mypy ../../scripts/check-causes.py
mypy ../../scripts/compare-speed.py
mypy ../../scripts/new_release.py
mypy ../../scripts/compare-profiles.py ../../scripts/compare-profiles/load.py
mypy ../../crates/tools/app-test/src/suite/reporter.py
mypy ../../crates/client-suite/tests/reference
mypy ../../crates/client-suite/adapters

rm -f "$root"/target/wheels/rcsim-*
# It repeats cargo's advice on publishing for each crate.
maturin sdist --out "$root/target/wheels" >"$place/sdist.txt" 2>&1 || { cat "$place/sdist.txt"; exit 1; }

cp -r tests "$place/tests"
cp "$root"/tests/compatibility/test_*.py "$place/tests"
cd "$place"

# The wheel is built from the source distribution, which can lack a file that the repository has. Its lock file has more
# packages than it needs, which --locked refuses. Cargo would take the crates of the checkout for these, so they are built
# elsewhere, and touched: all files have one old date.
tar -xzf "$root"/target/wheels/rcsim-*.tar.gz
(
  cd rcsim-*/
  if [ -n "${RCSIM_BINARY:-}" ]; then
    pack_with_binary
  else
    find . -name '*.rs' -exec touch {} +
    CARGO_TARGET_DIR="$root/target/sdist" maturin build --quiet --profile "$profile" --out "$root/target/wheels"
  fi
)
# The tests must find the binary in the package.
unset RCSIM_BINARY

user/bin/pip install --quiet "$(echo "$root"/target/wheels/rcsim-*.whl)[pytest,hypothesis]" pytest-xdist "${libraries[@]}"
# The tests of the guides wait out their faults in real time, so they run beside the others.
user/bin/pytest tests --numprocesses=3 --dist=loadfile "$@"
