#pragma once

// Finds the confidential parts of a secret that has a structure, such as a URL, a connection string
// or a JSON document. Libraries quote such parts in their errors. The other parts, such as a host
// or a user name, are what makes an error useful.

#include <set>
#include <string>
#include <string_view>

namespace ovid::app {

/// Returns the passwords, the values of fields such as `api_key`, and the words that look random.
std::set<std::string> credentials_in(std::string_view secret);

/// Returns the path and the query of an HTTP URL without a user, as of a webhook. The result is
/// empty for any other secret.
std::string_view request_target_in(std::string_view secret);

/// Returns whether the text mixes cases or digits more often than names and words do.
bool looks_random(std::string_view text);

}  // namespace ovid::app
