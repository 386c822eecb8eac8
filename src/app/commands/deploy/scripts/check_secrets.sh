# shellcheck shell=sh

. ./sets_secret.sh
host=$1 etc=$2 status=0
shift 2
for name; do
    sets_secret "$etc" "$name" && continue
    echo "Host $host lacks $name in $etc/secrets.env" >&2
    status=3
done
exit $status
