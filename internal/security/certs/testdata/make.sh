#!/usr/bin/env bash
# Makes the files of this folder anew, with OpenSSL 3 and keytool 17. Their keys protect nothing.
set -euo pipefail
export LC_ALL=C.UTF-8
out=$(realpath "$(dirname "$0")")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

make() { # NAME, and more arguments of openssl req
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$1.key" -out "$1.crt" -subj "/CN=$1" -days 36500 "${@:2}"
}
pack() { # NAME FILE, and more arguments of openssl pkcs12
	openssl pkcs12 -export -inkey "$1.key" -in "$1.crt" -name "$1" -out "$2" -passout pass:changeit "${@:3}"
}
issued=(-CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE)
make ca
make clients
make odd -set_serial -5
make broker "${issued[@]}" -addext extendedKeyUsage=serverAuth
make ann "${issued[@]}" -addext extendedKeyUsage=clientAuth

pack broker plain.p12 -certfile ca.crt
pack broker no-mac.p12 -certfile ca.crt -nomac -certpbe aes-128-cbc
pack broker java8.p12 -certfile ca.crt -legacy
pack broker sha384.p12 -certfile ca.crt -macalg sha384 -nomaciter -keypbe PBE-SHA1-2DES -certpbe des-ede3-cbc
pack broker wide.p12 -certfile ca.crt -passout 'pass:пароль🔑'
pack broker latin1.p12 -certfile ca.crt -passout 'pass:grÃ¼n'
pack ca self-signed.p12
pack ann ann.p12 -certfile ca.crt

cp plain.p12 all.p12
into=(-noprompt -storepass changeit -keystore all.p12)
keytool -importkeystore -srckeystore ann.p12 -srcstorepass changeit "${into[@]}"
keytool -importcert -alias clients -file clients.crt "${into[@]}"
keytool -importcert -alias odd -file odd.crt "${into[@]}"
keytool -importkeystore -srckeystore all.p12 -srcstorepass changeit -destkeystore all.jks -deststoretype JKS -deststorepass changeit
keytool -importkeystore -srckeystore plain.p12 -srcstorepass changeit -srcalias broker -destkeystore wide.jks -deststoretype JKS \
	-deststorepass пароль -destkeypass 'schlüssel€'

for way in MD5-DES SHA1-DES MD5-RC2-64 SHA1-RC2-64 SHA1-3DES SHA1-RC2-128; do
	openssl pkcs8 -topk8 -provider legacy -provider default -v1 "PBE-$way" -in broker.key -passout pass:changeit
done > locked-keys.pem
openssl pkcs8 -topk8 -scrypt -scrypt_N 16 -in broker.key -passout pass:changeit >> locked-keys.pem
cat odd.crt broker.crt ca.crt > bundle.pem

rm ann.p12
cp ./*.p12 ./*.jks ./*.pem "$out"
