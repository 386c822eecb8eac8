#include "platform/os/secret_parts.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

#include "core/base/letter_case.hpp"

namespace ovid::app {
namespace {

/// A field is confidential if its name ends with one of these.
constexpr std::array<std::string_view, 14> kConfidentialFields{
    "auth",   "authorization", "code", "credential", "key", "pass",      "passphrase",
    "passwd", "password",      "pwd",  "secret",     "sig", "signature", "token"};
constexpr std::size_t kRandomWordBytesMin = 8;
/// A longer run of letters and digits counts as random, whatever it looks like.
constexpr std::size_t kOrdinaryRunBytesMax = 15;

bool is_in_range(char c, char first, char last) {
  return c >= first && c <= last;
}

bool is_ascii_alphanumeric(char c) {
  return is_in_range(c, '0', '9') || is_in_range(c, 'a', 'z') || is_in_range(c, 'A', 'Z');
}

bool is_credential_byte(char c) {
  return is_ascii_alphanumeric(c) || c == '_' || c == '-' || c == '+';
}

bool is_confidential_field(std::string_view word) {
  const std::string name = base::lower_case(word);
  return std::ranges::any_of(kConfidentialFields, [&](auto end) { return name.ends_with(end); });
}

bool is_random_word(std::string_view word) {
  std::size_t run = 0;
  for (const char c : word) {
    run = is_ascii_alphanumeric(c) ? run + 1 : 0;
    if (run > kOrdinaryRunBytesMax) return true;
  }
  return word.size() >= kRandomWordBytesMin && looks_random(word);
}

/// Takes the text after a word. Returns the value if the word is the name of a field.
std::string_view field_value(std::string_view rest, std::string_view separators) {
  const std::size_t sign = rest.find_first_not_of("\"' ");
  if (sign == rest.npos || (rest[sign] != '=' && rest[sign] != ':')) return {};
  const std::size_t begin = rest.find_first_not_of(' ', sign + 1);
  if (begin == rest.npos || rest[begin] == '=') return {};
  rest.remove_prefix(begin);
  const char quote = rest.front() == '{' ? '}' : rest.front();
  if (quote != '"' && quote != '\'' && quote != '}')
    return rest.substr(0, rest.find_first_of(separators));
  std::size_t end = 1;
  while (end < rest.size() && rest[end] != quote) end += rest[end] == '\\' ? 2U : 1U;
  return rest.substr(1, end - 1);
}

/// Takes text that may end with USER:PASSWORD.
void add_url_password(std::string_view text, std::set<std::string>& found) {
  text.remove_prefix(text.find_last_of(" \t\n\"") + 1);
  if (const std::size_t scheme = text.rfind("://"); scheme != text.npos)
    text.remove_prefix(scheme + 3);
  const std::size_t colon = text.find(':');
  if (colon == text.npos) return;
  found.emplace(text);
  const std::string_view password = text.substr(colon + 1);
  // A parser of URLs stops at an unescaped delimiter, and quotes what precedes it as a bad port.
  for (const std::string_view each : {password, password.substr(0, password.find_first_of("/?#"))})
    // A default, as in postgres:postgres, would hide the user's name too.
    if (each != text.substr(0, colon)) found.emplace(each);
}

}  // namespace

bool looks_random(std::string_view text) {
  int changes = 0;
  for (std::size_t i = 1; i < text.size(); ++i) {
    const char before = text[i - 1];
    if (!is_ascii_alphanumeric(before) || !is_ascii_alphanumeric(text[i])) continue;
    if (is_in_range(before, '0', '9') != is_in_range(text[i], '0', '9') ||
        (is_in_range(before, 'a', 'z') && is_in_range(text[i], 'A', 'Z')))
      ++changes;
  }
  return changes >= 3;
}

std::set<std::string> credentials_in(std::string_view secret) {
  std::set<std::string> found;
  for (auto at = secret.find('@'); at != secret.npos; at = secret.find('@', at + 1))
    add_url_password(secret.substr(0, at), found);
  if (secret.find_first_of(" \n\"/;,") == secret.npos) add_url_password(secret, found);
  for (std::size_t begin = 0, end = 0; begin < secret.size(); begin = end + 1) {
    for (end = begin; end < secret.size() && is_credential_byte(secret[end]);) ++end;
    const std::string word(secret.substr(begin, end - begin));
    if (is_random_word(word)) found.insert(word);
    if (!is_confidential_field(word)) continue;
    // Each format separates its fields by a byte that the values of the others may contain.
    for (const char* separators : {"&\"\r\n", ";\"\r\n", ",\"\r\n", " \"\r\n"})
      found.emplace(field_value(secret.substr(end), separators));
  }
  found.erase("Bearer");
  // Hiding the password "password" would spoil errors, and thereby reveal it.
  for (const std::string_view name : kConfidentialFields) found.erase(std::string(name));
  return found;
}

std::string_view request_target_in(std::string_view secret) {
  if (!secret.starts_with("http://") && !secret.starts_with("https://")) return {};
  const std::size_t path = secret.find_first_of("/@", secret.find("//") + 2);
  if (path == secret.npos || secret[path] == '@') return {};
  return secret.substr(path, secret.find_first_of("#\r\n", path) - path);
}

}  // namespace ovid::app
