// Package kerberos tests SASL/GSSAPI with MIT's KDC, which each test starts on loopback. The settings come from the
// manual's examples.
//
//   - Java, librdkafka, franz-go and sarama write and read while the brokers' key changes and each broker is killed.
//   - kafka-python and aiokafka write and read.
//   - A mirror of Apache Kafka keeps copying after its first ticket has expired, and after an outage of the KDC.
//   - Expired, replayed and foreign tickets are refused, and the log names the cause.
//   - Commands log in with every AES type, with a ticket cache, and from a trusted realm.
//   - The rules for user names give the same results as Kafka's.
//
// Two tests wait for six minutes, because a broker allows five minutes of clock skew. The tests need Java, Maven,
// Python, a C compiler, and Debian's krb5-kdc, krb5-admin-server, krb5-user, libkrb5-dev, libsasl2-modules-gssapi-mit
// and kcat.
package kerberos
