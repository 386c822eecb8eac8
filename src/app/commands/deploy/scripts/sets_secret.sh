# shellcheck shell=sh
sets_secret() {
    grep -ahs "^[[:space:]]*$2[[:space:]]*=" "$1/environment" "$1/secrets.env" | tail -n 1 |
        cut -d = -f 2- | grep -aqvxE "[[:space:]]*(\"\"|'')?[[:space:]]*"
}
