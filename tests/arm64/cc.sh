#!/bin/sh
# The guest's `cc`. An emulated compiler takes seconds, so what the driver's tests pipe in goes to the cross compiler
# instead, over the second serial port. Only a command that reads further files stays here.
case "$*" in
  *-xnone*) exec gcc "$@" ;;
  '-xc - '*) ;;
  *) exec gcc "$@" ;;
esac
flags=
while [ $# -gt 0 ]; do
  if [ "$1" = -o ]; then shift && output=$1; else flags="$flags $1"; fi
  shift
done
echo "$(base64 -w0) $flags" >/dev/ttyAMA1
head -n 1 /dev/ttyAMA1 | base64 -d | gunzip >"$output" && chmod +x "$output"
