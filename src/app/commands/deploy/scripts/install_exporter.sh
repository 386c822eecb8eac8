#!/bin/sh
# Installs the Prometheus exporter of @NAME@ and restarts it. Needs root and the package ovid.
set -eu
cd "$(dirname "$0")"
install -d -m 755 /etc/ovid
install -d -m 700 /etc/ovid/@INSTANCE@
install -m 600 etc/* /etc/ovid/@INSTANCE@
install -m 644 ovid-@INSTANCE@.service /etc/systemd/system
systemctl daemon-reload
systemctl enable ovid-@INSTANCE@.service
systemctl restart ovid-@INSTANCE@.service
