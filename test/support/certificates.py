"""Makes X.509 certificates with any dates, with the program openssl."""
import subprocess
import time

DAY = 86400
CONFIGURATION = """[ca]
default_ca = own
[own]
database = index
new_certs_dir = .
rand_serial = yes
default_md = sha256
policy = own_policy
copy_extensions = copy
x509_extensions = own_extensions
[own_extensions]
subjectKeyIdentifier = hash
authorityKeyIdentifier = {}
[own_policy]
commonName = supplied
"""
# Python 3.13 and later require these extensions of an authority.
AUTHORITY = "basicConstraints=critical,CA:true -addext keyUsage=keyCertSign"
SERVER = "subjectAltName=IP:127.0.0.1"


def issue(directory, name, issuer, days=(-1, 90), extension=SERVER, identifier="keyid",
          key_of=None):
    """Writes NAME.key and NAME.crt, which is valid between these days from now. The certificate may
    be its own issuer. Its common name is NAME up to the first dot. With the identifier `none`, it
    does not identify its issuer's key. With `key_of`, it has the key of that certificate."""
    (directory / "ca.cnf").write_text(CONFIGURATION.format(identifier))
    subject = name.partition(".")[0]
    (directory / "index").write_text("")
    start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + day * DAY))
                  for day in days)
    signer = "-selfsign" if issuer == name else f"-cert {issuer}.crt"
    key = f"-new -key {key_of}.key" if key_of else "-newkey ec -pkeyopt ec_paramgen_curve:P-256"
    for command in (f"req {key} -nodes -subj /CN={subject} "
                    f"-addext {extension} -keyout {name}.key -out request",
                    f"ca -batch -notext -config ca.cnf -in request -out {name}.crt {signer} "
                    f"-keyfile {issuer}.key -startdate {start} -enddate {end}"):
        subprocess.run(["openssl", *command.split()], cwd=directory, check=True,
                       capture_output=True)
