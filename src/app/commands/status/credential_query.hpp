#pragma once

// `ovid status --rollout credentials` reads and prints what credential_plan.hpp decides, for
// deploy/scripts/credentials.sh. It contacts no box. Files arrive on standard input, so that they
// reach neither a command line nor the disk of the machine that compares them.
//
// Input                         Meaning
//   box BOX                       This box gets the release.
//   option NAME                   This sets a field of CredentialOptions.
//   applied CONTENTS              This service file is in force.
//   installed BOX PATH CONTENTS   The host has this file. An absent one has no contents.
//   shipped BOX PATH CONTENTS     The release has this file.
// Output
//   read installed BOX PATH...    The script must add these files to the input, and ask again.
//   read shipped BOX PATH...
//   say TEXT                      This is a line of the plan.
//   refuse TEXT                   Nothing may be installed.
//   keep BOX PATH                 The host keeps this file.
//
// Paths and contents are in base64. Contents may also be a quoted string of secrets.yaml. Other
// lines are ignored, because the script and the program may be of different versions.

#include <istream>

#include "ovid/config/configuration.hpp"

namespace ovid::app {

/// Throws base::CannotStart for malformed input, which it never quotes.
void answer_credentials(const config::Configuration& release, std::istream& input);

}  // namespace ovid::app
