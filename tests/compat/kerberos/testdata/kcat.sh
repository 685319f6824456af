#!/usr/bin/env bash
# Writes numbered records with kcat until a file appears, and then reads them back. The arguments are BROKERS TOPIC STOP-FILE.
set -euo pipefail
kcat=(kcat -b "$1" -t "$2" -m 60 -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=GSSAPI
  -X sasl.kerberos.min.time.before.relogin=0 -X broker.address.family=v4)
# The records are long, because kcat reads its input in blocks.
for ((i = 0; ; i++)); do
  if [ -e "$3" ]; then break; fi
  printf '%01000d\n' $i
  sleep 0.1
done | tee "$3.written" | "${kcat[@]}" -P -E -X enable.idempotence=true
"${kcat[@]}" -C -E -e -q | cmp - "$3.written"
echo "wrote and read $(wc -l < "$3.written") records"
