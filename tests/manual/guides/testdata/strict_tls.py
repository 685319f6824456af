"""strict_tls.py CA HOST PORT... connects to each port with the checks that are the default from Python 3.13 on."""

import socket
import ssl
import sys

ca, host, *ports = sys.argv[1:]
context = ssl.create_default_context(cafile=ca)
context.verify_flags |= ssl.VERIFY_X509_STRICT
for port in ports:
    context.wrap_socket(socket.create_connection((host, int(port)), 60), server_hostname=host).close()
print("accepted by Python", sys.version)
